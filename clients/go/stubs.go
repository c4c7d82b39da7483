package tidemark

import (
	"context"
	"path"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "tidemark/v1"
)

// AdminService returns the generated stub, on the client's connections and with its login.
//
// A call with a single response returns an [Error]. It is retried for up to SendTimeout if it only reads, or
// if it has had no effect. Streams are not resumed, and names do not get the client's Namespace.
func (c *Client) AdminService() pb.AdminServiceClient {
	return pb.NewAdminServiceClient(stubChannel{c})
}

// QueueService returns the generated stub, with the rules of [Client.AdminService].
func (c *Client) QueueService() pb.QueueServiceClient {
	return pb.NewQueueServiceClient(stubChannel{c})
}

// RecordService returns the generated stub, with the rules of [Client.AdminService].
func (c *Client) RecordService() pb.RecordServiceClient {
	return pb.NewRecordServiceClient(stubChannel{c})
}

type stubChannel struct{ client *Client }

func (s stubChannel) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	return s.client.invokeWithTimeout(ctx, call{
		method: method, request: request.(proto.Message), response: response.(proto.Message),
		firstAttempt: longAttempt, options: options, atMostOnce: !onlyReads(method),
	})
}

func onlyReads(method string) bool {
	for _, verb := range []string{"Describe", "Find", "Get", "List"} {
		if strings.HasPrefix(path.Base(method), verb) {
			return true
		}
	}
	return false
}

func (s stubChannel) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	ctx, err := s.client.login.attach(ctx)
	if err != nil {
		return nil, err
	}
	conn, err := s.client.brokers.open()
	if err != nil {
		return nil, err
	}
	ctx, leave := s.client.calls.enter(ctx)
	finish := sync.OnceFunc(func() {
		conn.close()
		leave()
	})
	// gRPC holds the stream's lock during the callback.
	onFinish := grpc.OnFinish(func(error) { go finish() })
	stream, err := conn.NewStream(ctx, desc, method, append([]grpc.CallOption{onFinish}, options...)...)
	if err != nil {
		finish()
	}
	return stream, err
}
