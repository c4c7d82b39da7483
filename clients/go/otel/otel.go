// Package tidemarkotel traces the records and jobs of a Tidemark client with OpenTelemetry. It is a module of its
// own, so that the library does not depend on OpenTelemetry.
//
// Each write gets a producer span, whose context travels in the W3C headers traceparent and tracestate. Each call
// of a handler gets a consumer span that is a child of it. The libraries for Node and Python use the same headers,
// so one trace runs through all three.
package tidemarkotel

import (
	"context"
	"slices"
	"strconv"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"tidemark"
)

// Middleware returns an entry for [tidemark.ClientOptions.Middleware]. A nil provider means the global one.
//
// The span of a batch is a child of its first record's producer span, and has links to those of the others.
func Middleware(provider trace.TracerProvider) tidemark.Middleware {
	if provider == nil {
		provider = otel.GetTracerProvider()
	}
	t := tracer{provider.Tracer("tidemark")}
	return tidemark.Middleware{Send: t.send, Handle: t.handle}
}

type tracer struct{ trace.Tracer }

func (t tracer) send(ctx context.Context, message *tidemark.Outgoing) (func(error), error) {
	if !trace.SpanContextFromContext(ctx).IsValid() {
		ctx = extract(ctx, message.Headers) // A relay without a span of its own continues the trace that it forwards.
	}
	ctx, span := t.Start(ctx, "send "+message.Destination,
		trace.WithSpanKind(trace.SpanKindProducer), trace.WithAttributes(operation("send", message.Destination)...))
	if span.SpanContext().IsValid() {
		// The state of another trace must not remain next to the new parent.
		message.Headers = slices.DeleteFunc(message.Headers, func(header tidemark.Header) bool { return header.Key == "tracestate" })
		propagation.TraceContext{}.Inject(ctx, carrier{&message.Headers})
	}
	return func(err error) { end(span, err) }, nil
}

func (t tracer) handle(ctx context.Context, call *tidemark.Incoming, next func(context.Context) error) (err error) {
	var links []trace.Link
	for _, message := range call.Messages[1:] {
		if link := trace.LinkFromContext(extract(context.Background(), message.Headers)); link.SpanContext.IsValid() {
			links = append(links, link)
		}
	}
	// A handler's context has the values of the worker's, whose span is not the cause of this record.
	ctx = extract(trace.ContextWithSpanContext(ctx, trace.SpanContext{}), call.Messages[0].Headers)
	ctx, span := t.Start(ctx, "process "+call.Source,
		trace.WithSpanKind(trace.SpanKindConsumer), trace.WithAttributes(attributesOf(call)...), trace.WithLinks(links...))
	defer func() { end(span, err) }()
	return next(ctx)
}

// operation returns the attributes that OpenTelemetry's conventions for messaging require of every span.
func operation(name, destination string) []attribute.KeyValue {
	return []attribute.KeyValue{
		attribute.String("messaging.system", "tidemark"),
		attribute.String("messaging.operation.name", name),
		attribute.String("messaging.operation.type", name),
		attribute.String("messaging.destination.name", destination),
	}
}

func attributesOf(call *tidemark.Incoming) []attribute.KeyValue {
	attributes, first := operation("process", call.Source), call.Messages[0]
	if call.IsJob {
		return append(attributes, attribute.String("messaging.message.id", first.JobID))
	}
	if count := len(call.Messages); count > 1 {
		attributes = append(attributes, attribute.Int("messaging.batch.message_count", count))
	}
	return append(attributes,
		attribute.String("messaging.consumer.group.name", call.Group),
		attribute.String("messaging.destination.partition.id", strconv.Itoa(first.Partition)))
}

func end(span trace.Span, err error) {
	if err != nil {
		span.RecordError(err)
		span.SetStatus(codes.Error, err.Error())
	}
	span.End()
}

func extract(ctx context.Context, headers tidemark.Headers) context.Context {
	return propagation.TraceContext{}.Extract(ctx, carrier{&headers})
}

// A carrier lets a propagator read and write headers.
type carrier struct{ *tidemark.Headers }

func (c carrier) Keys() (keys []string) {
	for _, header := range *c.Headers {
		keys = append(keys, header.Key)
	}
	return keys
}
