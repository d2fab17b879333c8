# Entente's images, from source, with Docker (BuildKit) or buildah:
#
#   docker build -f Containerfile --target operator -t entente-operator .      # or: broker, apps
#
# Behind a company's proxy, two optional secrets reach cargo, and no layer:
#
#   --secret id=cargo-config,src=$HOME/.cargo/config.toml --secret id=extra-ca,src=company.crt
#
# --platform linux/arm64 is untried, and meant for Docker. Compilers run on the builder's own processor; the broker's last step needs QEMU.

# Its Rust is that of rust-toolchain.toml, and its glibc no newer than that of RUNTIME_BASE.
ARG RUST_BASE=docker.io/library/rust:1.95.0-bookworm@sha256:6258907abe69656e41cd992e0b705cdcfabcbbe3db374f92ed2d47121282d4a1
ARG RUNTIME_BASE=gcr.io/distroless/cc-debian13:nonroot@sha256:cb87acc574abe719b6e5c547384defa2f7b1f24af9605d3f618cf852495d8be2
# RabbitMQ 4.3.6 up to 4.4.x, on Ubuntu or Debian.
ARG BROKER_BASE=docker.io/library/rabbitmq:4.3.6@sha256:3e5cc23235b0eb850f604e8ace10d9a9b6d05be3e36730e53522ee9ead707a9e
# compiled: here. prebuilt: the context is a folder with the binaries, Cargo.lock and LICENSE.
ARG BINARIES=compiled

FROM --platform=$BUILDPLATFORM ${RUST_BASE} AS compiled
ARG TARGETARCH
WORKDIR /src
# Not rust-toolchain.toml: rustup would download the linters that it names.
COPY Cargo.toml Cargo.lock broker-image/build/cargo.sh ./
COPY crds crds
COPY operator operator
COPY examples/apps examples/apps
# Cargo reads every member of the workspace.
COPY e2e e2e
RUN --mount=type=cache,id=entente-cargo,target=/cache,sharing=locked \
    --mount=type=secret,id=cargo-config \
    --mount=type=secret,id=extra-ca \
    sh cargo.sh "$TARGETARCH" /cache /out

FROM scratch AS prebuilt
COPY entente-* /out/

# The default once more: buildah 1.28 does not see that of the ARG when it works out which stages it needs.
FROM ${BINARIES:-compiled} AS binaries

# Erlang's compiled modules are the same for every processor.
FROM --platform=$BUILDPLATFORM ${BROKER_BASE} AS plugins
USER root
COPY broker-image/image/rabbitmq-home broker-image/image/compile /src/
COPY broker-image/plugins /src/plugins
RUN /src/compile /src/plugins /out/plugins

FROM ${BROKER_BASE} AS broker
USER root
COPY LICENSE /usr/share/doc/entente/
COPY broker-image/image /opt/entente/image
COPY --from=plugins /out/plugins /opt/entente/plugins
RUN /opt/entente/image/install
ENV HOME=/tmp/rabbitmq \
    PATH=/opt/rabbitmq/sbin:/opt/erlang/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    LANG=C.UTF-8 \
    LC_ALL=C.UTF-8
USER 999:999
WORKDIR /tmp
VOLUME /var/lib/rabbitmq
EXPOSE 4369 5671 5672 15671 15672 15680 15691 15692 25672
ENTRYPOINT ["/usr/local/bin/entente-broker"]
CMD []

FROM ${RUNTIME_BASE} AS runtime
# The lock file tells the SBOM which crates there are.
COPY LICENSE Cargo.lock /usr/share/doc/entente/
ENV PATH=/usr/local/bin:/usr/bin:/bin
USER 65532:65532
# Not the base's, which only its own user may enter.
WORKDIR /

FROM runtime AS apps
COPY --from=binaries /out/entente-apps /usr/local/bin/entente-apps
ENTRYPOINT ["/usr/local/bin/entente-apps"]

FROM runtime AS operator
COPY --from=binaries /out/entente-operator /usr/local/bin/entente-operator
EXPOSE 8080
ENTRYPOINT ["/usr/local/bin/entente-operator"]
CMD ["run"]
