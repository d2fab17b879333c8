# What each target does: `make help`. The work is in e2e/*.sh and e2e/cluster/*.sh; here is only what calls what.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
.NOTPARALLEL:
MAKEFLAGS += --no-print-directory

# Prints what is done, and how long it took.
TIMED := e2e/timed.sh
# One profile and one selection of packages everywhere: another selection would have other features, and compile the dependencies again.
CARGO_FLAGS := --release --workspace --locked --features entente-e2e/measurements

.PHONY: help
help: ## this list
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z0-9-]+):[^#]*## /\1\t/' | while IFS=$$'\t' read -r name text; do printf '  make %-18s %s\n' "$$name" "$$text"; done

.PHONY: demo
demo: ## from nothing to messages that flow: images, chart and every example; CLUSTER=current|kind|packages, CONTEXT, REGISTRY
	@$(TIMED) "demo" e2e/demo.sh

.PHONY: demo-down
demo-down: ## removes what the demo has made
	@$(TIMED) "removal of the demo" e2e/demo.sh down

.PHONY: publish
publish: $(if $(PLATFORMS),,$(if $(REGISTRY),images)) ## pushes images, with SBOM and provenance, and the chart to REGISTRY=host/path; VERSION, PLATFORMS
	@$(TIMED) "publication" broker-image/build/publish.sh

.PHONY: test
test: ## every check there is, against a fresh cluster; ends with "N passed, N failed"
	@$(TIMED) "test" e2e/test.sh

.PHONY: test-release
test-release: ## the same before a release: what only repeats, more often, and test-install
	@ENTENTE_E2E_REST=180 ROUNDS=10 $(TIMED) "test-release" e2e/test.sh
	@$(MAKE) test-install

.PHONY: test-docker
test-docker: ## make test with the images that Docker Engine builds from a clean clone
	@$(TIMED) "images by Docker" e2e/docker/build.sh target/docker
	@ENTENTE_IMAGES=$(CURDIR)/target/docker $(MAKE) test

.PHONY: test-install
test-install: images ## installation as on a company's cluster, each part on a new test cluster; PARTS="manual hardened …"
	@$(TIMED) "test-install" e2e/installation/run.sh $(PARTS)

.PHONY: check
check: ## what needs no cluster: format, lints, drift, licences, chart and unit tests
	@$(TIMED) "check" e2e/test.sh check

.PHONY: lint
lint: ## format, clippy, shellcheck, drift of the CRDs, licences, folders that import each other
	@$(TIMED) "lint" e2e/test.sh lint

.PHONY: test-unit
test-unit: ## unit tests of every crate
	@$(TIMED) "unit tests" e2e/unit.sh

.PHONY: test-chart
test-chart: ## tests of the chart
	@$(TIMED) "chart tests" charts/entente/tests/render.sh

.PHONY: test-e2e
test-e2e: cluster-up images install ## end to end, on the cluster that runs; TEST=name runs those whose name holds it
	@$(TIMED) "end to end" e2e/run.sh $(TEST)

.PHONY: test-clients
test-clients: cluster-up images install ## client libraries of others, each as its own tutorial says; prints what works
	@$(TIMED) "client libraries" e2e/clients/matrix.sh

.PHONY: test-readme
test-readme: images ## every command of the README as it stands, but for make test; removes the cluster
	@$(TIMED) "README" e2e/installation/run.sh quickstart demo

.PHONY: test-keda
test-keda: cluster-up images install ## a real KEDA scales the example by the external scaler; compiles KEDA once
	@$(TIMED) "KEDA" e2e/keda/with-keda.sh e2e/keda/test.sh

.PHONY: bench-clients
bench-clients: cluster-up images install ## what the broker's checks cost Clients that send by a Queue's name; target/bench/clients.json
	@$(TIMED) "bench-clients" e2e/clients/bench.sh

.PHONY: bench-install
bench-install: cluster-up images ## from helm install to the first message received, in turns with three bare nodes; TURNS; target/bench/install.json
	@$(TIMED) "bench-install" e2e/installation/with-registry.sh e2e/installation/bench.sh

.PHONY: bench-look
bench-look: cluster-up images install ## how long a look at 10,000 dead letters takes, and what it costs their Queue; target/bench/look.json
	@$(TIMED) "bench-look" bash -euc '. e2e/lib.sh && use_cluster && cargo build $(CARGO_FLAGS) --bin bench-look --bin kubectl-entente && target/release/bench-look'

.PHONY: drill
drill: cluster-up images install ## twelve faults, one after another: you get each alert of a real Prometheus, and fix its cause; FAULTS=name
	@$(TIMED) "drill" bash -euc 'cargo build $(CARGO_FLAGS) --bin kubectl-entente && e2e/drill/run.sh $(FAULTS)'

.PHONY: bench-reconcile
bench-reconcile: cluster-up images install ## how fast Queues are Ready, and what a restart writes; target/bench/reconcile.json
	@$(TIMED) "bench-reconcile" bash -euc 'cargo build $(CARGO_FLAGS) --bin bench-reconcile && target/release/bench-reconcile'

.PHONY: bench-reaction
bench-reaction: cluster-up images install-for-bench ## from the message that crosses the threshold to the write of /scale, in turns with a real KEDA; CASES=thousand: what 1,000 scaled queues cost; target/bench/reaction.json
	@$(TIMED) "bench-reaction" bash -euc 'cargo build $(CARGO_FLAGS) --bin bench-reaction && e2e/keda/with-keda.sh target/release/bench-reaction'

.PHONY: bench-scale
bench-scale: cluster-up images install-for-bench ## many namespaces, and many Queues in one: rates, rest, restart; NAMESPACES, QUEUES, CASES=namespaces,queues,overload; target/bench/scale.json
	@$(TIMED) "bench-scale" bash -euc 'cargo build $(CARGO_FLAGS) --bin bench-scale && target/release/bench-scale'

.PHONY: bench-topic
bench-topic: cluster-up images install ## what a Topic costs its senders with 1 to 1,000 Subscriptions; target/bench/topic.json
	@$(TIMED) "bench-topic" bash -euc 'cargo build $(CARGO_FLAGS) --bin bench-topic && target/release/bench-topic'

.PHONY: deletions
deletions: cluster-up images install ## Queues deleted under DeleteIfEmpty while clients use them, checked by histories; DELETIONS, QUEUES, SEED
	@$(TIMED) "deletions" bash -euc 'cargo build $(CARGO_FLAGS) --bin deletions && target/release/deletions'

.PHONY: renewals
renewals: cluster-up images install ## certificates, authorities and passwords exchanged under a service that reads its mounted Secret: how long it finds no way in
	@$(TIMED) "renewals" bash -euc 'cargo build $(CARGO_FLAGS) --bin renewals && target/release/renewals'

.PHONY: chaos
chaos: cluster-up images install ## failover under load, proven by histories; ROUNDS, NEMESIS, WORKLOAD, SEED, MINUTES; target/bench/chaos.json
	@$(TIMED) "chaos" bash -euc 'cargo build $(CARGO_FLAGS) --bin chaos && target/release/chaos'

.PHONY: bench-autoscaler
bench-autoscaler: ## the autoscaler against KEDA with the HPA, simulated: no cluster; target/bench/autoscaler.json; ARGS="--help" for options
	@$(TIMED) "bench-autoscaler" bash -euc 'cargo build $(CARGO_FLAGS) --bin bench-autoscaler && target/release/bench-autoscaler $(ARGS)'

.PHONY: cluster-up
cluster-up: ## a Kubernetes of three nodes on this machine; CLUSTER=kind uses Docker and kind
	@$(TIMED) "cluster" e2e/cluster/up.sh

.PHONY: cluster-down
cluster-down: ## removes it; the cache of what was built stays
	@$(TIMED) "removal of the cluster" e2e/cluster/down.sh

.PHONY: images
images: ## the broker's, the operator's and the example apps' image, as archives in ~/.cache/entente/images
	@$(TIMED) "images" e2e/images.sh

.PHONY: install
install: ## loads the images into the cluster and installs the chart, with the values of e2e/values.yaml
	@$(TIMED) "installation" e2e/install.sh e2e/values.yaml

.PHONY: install-for-bench
install-for-bench:
	@$(TIMED) "installation" e2e/install.sh e2e/values.yaml e2e/bench-values.yaml

.PHONY: crds
crds: ## writes crds/yaml, the chart's copy and the tables in docs/reference from the types
	@$(TIMED) "CRDs" bash -euc 'cargo build $(CARGO_FLAGS) --quiet --bin crdgen && target/release/crdgen crds/yaml docs/reference && cp crds/yaml/*.yaml charts/entente/crds/'

.PHONY: crds-check
crds-check: ## whether crds/yaml and the chart's copy are those of the types
	@$(TIMED) "drift of the CRDs" bash -euc 'cargo build $(CARGO_FLAGS) --quiet --bin crdgen && target/release/crdgen --check crds/yaml docs/reference && diff -r crds/yaml charts/entente/crds'
