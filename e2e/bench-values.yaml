# Beside values.yaml, for benchmarks of what the operator costs: the chart's default, without metrics of single objects.
metrics:
  objects: false
