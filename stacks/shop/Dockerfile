# Go compiles for any processor, so this stage runs without emulation.
FROM --platform=$BUILDPLATFORM golang:1.27-alpine AS compiler
WORKDIR /source
COPY . .
ARG TARGETARCH
RUN --mount=type=cache,target=/cache,id=cloudlet-shop \
    GOMODCACHE=/cache/modules GOCACHE=/cache/build CGO_ENABLED=0 GOARCH=$TARGETARCH GOARM=7 \
    go build -trimpath -gcflags=all=-dwarf=false -ldflags='-s -w' -o /coffee .

FROM scratch
COPY --from=compiler /coffee /coffee
USER 65534:65534
ENTRYPOINT ["/coffee"]
