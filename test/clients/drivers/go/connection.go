// The client, with the login, middleware and tracing that the settings ask for.

package main

import (
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"

	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"tidemark"
	tidemarkotel "tidemark/otel"
)

func noting(name string) tidemark.Middleware {
	begin := func(action, target string) func(error) {
		emit(object{"note": name + ": " + action + " " + target})
		return func(err error) {
			outcome := "succeeded"
			if err != nil {
				outcome = "failed"
			}
			emit(object{"note": name + ": " + action + " " + outcome})
		}
	}
	return tidemark.Middleware{
		Send: func(_ context.Context, outgoing *tidemark.Outgoing) (func(error), error) {
			outgoing.Headers.Set("trail", outgoing.Headers.Get("trail")+name)
			return begin("send", outgoing.Destination), nil
		},
		Handle: func(ctx context.Context, incoming *tidemark.Incoming, next func(context.Context) error) error {
			end := begin("handle", incoming.Source)
			err := next(ctx)
			end(err)
			return err
		},
	}
}

type spanReporter struct{ *tracetest.NoopExporter }

func (spanReporter) ExportSpans(_ context.Context, spans []sdk.ReadOnlySpan) error {
	for _, span := range spans {
		own, parent := span.SpanContext(), ""
		if span.Parent().IsValid() {
			parent = span.Parent().SpanID().String()
		}
		emit(object{"span": object{"kind": span.SpanKind().String(), "traceId": own.TraceID(), "spanId": own.SpanID(), "parentId": parent}})
	}
	return nil
}

func connect(text string) (*tidemark.Client, error) {
	var settings struct {
		Brokers, CAFile, User, Password, Token string
		SendTimeoutMs, CloseTimeoutMs          milliseconds
		TokenFailures                          int64
		Middleware                             []string
		Traces                                 bool
	}
	must(json.Unmarshal([]byte(text), &settings))
	options := &tidemark.ClientOptions{
		CAFile: settings.CAFile, User: settings.User, Password: settings.Password, Token: settings.Token,
		SendTimeout: settings.SendTimeoutMs.duration(), ShutdownTimeout: settings.CloseTimeoutMs.duration(),
	}
	if settings.TokenFailures > 0 {
		var calls atomic.Int64
		options.Token = ""
		options.TokenProvider = func(context.Context) (string, error) {
			if calls.Add(1) <= settings.TokenFailures {
				return "", errors.New("the identity provider is down")
			}
			return settings.Token, nil
		}
	}
	for _, name := range settings.Middleware {
		options.Middleware = append(options.Middleware, noting(name))
	}
	if settings.Traces {
		provider := sdk.NewTracerProvider(sdk.WithSyncer(spanReporter{}))
		options.Middleware = append(options.Middleware, tidemarkotel.Middleware(provider))
	}
	return tidemark.Connect(settings.Brokers, options)
}
