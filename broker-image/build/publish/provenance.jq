# SLSA provenance from an image's configuration. Its labels are of the build; the checkout may have moved on since.
(.config.Labels // {}) as $labels
| ($labels["org.opencontainers.image.revision"] // "unknown") as $revision
| {
  _type: "https://in-toto.io/Statement/v1",
  subject: [{name: $name, digest: {sha256: ($digest | ltrimstr("sha256:"))}}],
  predicateType: "https://slsa.dev/provenance/v1",
  predicate: {
    buildDefinition: {
      buildType: "urn:entente:containerfile:v1",
      externalParameters: {
        target: $target,
        platform: "\(.os)/\(.architecture)",
        revision: $revision,
        binaries: ($labels["dev.entente.binaries"] // "compiled")
      },
      resolvedDependencies: [
        ($revision | select(test("^[0-9a-f]{40}$")) | {name: "source", digest: {gitCommit: .}}),
        ($labels["org.opencontainers.image.base.name", "dev.entente.compiler"] | values | split("@sha256:")
          | {uri: "docker://\(.[0])"} + if .[1] then {digest: {sha256: .[1]}} else {} end)
      ]
    },
    runDetails: {builder: {id: (env.BUILDER_ID // "urn:entente:by-hand")}, metadata: {finishedOn: .created}}
  }
}
