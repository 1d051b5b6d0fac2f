FROM golang:1.26 AS build
WORKDIR /src
COPY . .
RUN make build-gateway

FROM gcr.io/distroless/static-debian12:nonroot
COPY --from=build /src/bin/meshgw /src/bin/serf /usr/local/bin/
ENTRYPOINT ["/usr/local/bin/meshgw"]
CMD ["agent"]
