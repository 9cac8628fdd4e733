# `npm run image` builds the same content without a container engine.
ARG BUILDER=node:24-bookworm-slim

FROM ${BUILDER} AS build
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY . .
RUN npm run image -- --rootfs /rootfs

FROM scratch
COPY --from=build /rootfs /
USER 65532:65532
ENV PATH=/usr/local/bin
ENTRYPOINT ["/usr/local/bin/node", "/opt/ichor/dist/ichor.js"]
CMD ["controller"]
