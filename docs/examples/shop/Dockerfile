# Build the program first: CGO_ENABLED=0 GOOS=linux go build -o shop .
FROM scratch
COPY --chmod=755 shop /shop
USER 65532:65532
ENTRYPOINT ["/shop"]
