# `npm run image` builds the same content without a container engine.
ARG BUILDER=node:26-bookworm-slim

FROM ${BUILDER} AS build
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY . .
# To use the builder's Node.js and not npm's, pass --build-arg ICHOR_NODE=node.
ARG ICHOR_NODE=node_modules/.bin/node
RUN "$ICHOR_NODE" packaging/image.ts --rootfs /rootfs

FROM scratch
COPY --from=build /rootfs /
USER 65532:65532
ENV PATH=/usr/local/bin
ENTRYPOINT ["/usr/local/bin/node", "/opt/ichor/dist/ichor.js"]
CMD ["controller"]
