# SPDX-License-Identifier: Apache-2.0

# An alternative to make images: docker build --build-arg PROVIDER=controlplane --build-arg VERSION=v0.1.0 .
FROM --platform=$BUILDPLATFORM golang:1.26 AS build
WORKDIR /src
COPY . .
# bootstrap, controlplane or infrastructure
ARG PROVIDER=bootstrap
ARG VERSION=unknown
ARG TARGETARCH
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    CGO_ENABLED=0 GOARCH=$TARGETARCH go build -trimpath -tags grpcnotrace -ldflags "-s -w -X main.version=$VERSION" -o /manager ./$PROVIDER

FROM scratch
COPY --from=build /manager /manager
USER 65532:65532
ENTRYPOINT ["/manager"]
