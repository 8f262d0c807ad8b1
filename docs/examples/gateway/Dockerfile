# Build the program first: CGO_ENABLED=0 GOOS=linux go build -o gateway .
FROM scratch
COPY --chmod=755 gateway /gateway
USER 65532:65532
ENTRYPOINT ["/gateway"]
