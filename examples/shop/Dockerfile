# The images of the shop's services, one target for each. The context is the root of the repository.
ARG PYTHON=python:3.13-slim
ARG GO=golang:1.26
ARG NODE=node:24-bookworm-slim

FROM ${PYTHON} AS web
WORKDIR /app
COPY examples/shop/web/requirements.txt ./
RUN pip install --no-cache-dir -r requirements.txt
COPY examples/shop/web/app.py examples/shop/web/index.html ./
USER 1000
# The event stream of a page never ends, so a shutdown must not wait for it.
CMD ["uvicorn", "app:app", "--host=0.0.0.0", "--timeout-graceful-shutdown=2"]

FROM ${GO} AS billing-build
COPY clients/go /src/clients/go
COPY examples/shop/billing /src/examples/shop/billing
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    CGO_ENABLED=0 go -C /src/examples/shop/billing build -o /billing

FROM scratch AS billing
COPY --from=billing-build /billing /billing
USER 1000
CMD ["/billing"]

# Builds the package @tidemark/client, which is not on npm yet.
FROM ${NODE} AS client-package
WORKDIR /src
COPY package.json package-lock.json .npmrc tsconfig.json LICENSE ./
COPY packages packages
COPY tools tools
RUN --mount=type=cache,target=/root/.npm npm ci \
 && node node_modules/typescript-native/bin/tsc -b packages/client \
 && node tools/build/pack.js /dist @tidemark/client

FROM ${NODE} AS mailer
WORKDIR /app
COPY --from=client-package /dist/*.tgz ./
RUN npm install --ignore-scripts ./*.tgz
COPY examples/shop/mailer/main.mjs examples/shop/mailer/mailer.mjs ./
USER 1000
CMD ["node", "main.mjs"]

FROM ${NODE} AS mail-provider
COPY examples/shop/mail-provider.mjs /
USER 1000
CMD ["node", "/mail-provider.mjs"]
