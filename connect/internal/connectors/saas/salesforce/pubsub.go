package salesforce

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/avro"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
)

// The field numbers of the messages in package eventbus.v1.
const (
	topicRequestName = 1
	topicInfoAllowed = 4 // can_subscribe

	schemaRequestID = 1
	schemaInfoJSON  = 1

	fetchTopic     = 1
	fetchPreset    = 2
	fetchReplayID  = 3
	fetchRequested = 4

	responseEvents   = 1
	responseReplayID = 2

	consumerEvent    = 1
	consumerReplayID = 2

	eventID       = 1
	eventSchemaID = 2
	eventPayload  = 3
)

// The values of ReplayPreset.
const (
	presetLatest = iota
	presetEarliest
	presetCustom
)

const (
	// creditMax is the maximum number of events that a subscriber may request.
	creditMax = 100
	// silenceMax exceeds the 270 seconds within which Salesforce sends a keepalive.
	silenceMax = 5 * time.Minute
	// retention is how long Salesforce retains events.
	retention = 72 * time.Hour
)

// rpc returns the URL and the metadata for a method of the Pub/Sub API.
func (s *session) rpc(ctx context.Context, method string) (string, http.Header, error) {
	token, err := s.rest.Token.Get(ctx)
	metadata := http.Header{"Accesstoken": {token}, "Instanceurl": {s.instance}, "Tenantid": {s.tenant}}
	return strings.TrimRight(s.config.Text(pubSubKey), "/") + "/eventbus.v1.PubSub/" + method, metadata, err
}

// expireIfRejected discards the token if the Pub/Sub API has rejected it. It returns err.
func (s *session) expireIfRejected(err error) error {
	if hosted.AsStatus(err).Code == hosted.Unauthenticated {
		s.rest.Token.Expire()
	}
	return err
}

func (s *session) unary(ctx context.Context, method string, request hosted.Message) (hosted.Message, error) {
	url, metadata, err := s.rpc(ctx, method)
	if err != nil {
		return nil, err
	}
	response, err := s.plain.Call(ctx, url, metadata, request)
	return response, s.expireIfRejected(err)
}

func (s *session) checkTopic(ctx context.Context, topic string) error {
	info, err := s.unary(ctx, "GetTopic", hosted.Message{}.WithText(topicRequestName, topic))
	if err != nil {
		return fmt.Errorf("cannot find %s: check its name and the user's permissions: %w", topic, err)
	}
	if info.Int(topicInfoAllowed) == 0 {
		return fmt.Errorf("the user may not subscribe to %s: grant Read and View All on the object", topic)
	}
	return nil
}

func (s *session) eventSchema(ctx context.Context, id string) (*avro.Schema, error) {
	info, err := s.unary(ctx, "GetSchema", hosted.Message{}.WithText(schemaRequestID, id))
	if err != nil {
		return nil, err
	}
	return avro.Parse(info.Text(schemaInfoJSON))
}

// subscription is a Subscribe call. A goroutine receives its responses.
type subscription struct {
	stream  *hosted.Stream
	cancel  context.CancelFunc
	results chan fetched
	// credit is the number of events that were requested and not yet taken from results.
	credit int
}

type fetched struct {
	response hosted.Message
	err      error
}

func (s *session) subscribe(ctx context.Context, topic string, preset int64, replay []byte) (*subscription, error) {
	url, metadata, err := s.rpc(ctx, "Subscribe")
	if err != nil {
		return nil, err
	}
	stream, err := s.plain.Open(ctx, url, metadata)
	if err != nil {
		return nil, err
	}
	stream.Send(ctx, hosted.Message{}.WithText(fetchTopic, topic).WithInt(fetchPreset, preset).With(fetchReplayID, replay).WithInt(fetchRequested, creditMax))
	life, cancel := context.WithCancel(context.Background())
	sub := &subscription{stream: stream, cancel: cancel, results: make(chan fetched, 1), credit: creditMax}
	go func() {
		defer close(sub.results)
		for {
			response, err := stream.Receive(life, silenceMax)
			if sub.results <- (fetched{response, err}); err != nil {
				return
			}
		}
	}()
	return sub, nil
}

// take returns the next response, and requests more events when the credit is used up.
func (s *subscription) take(ctx context.Context) (hosted.Message, error) {
	r := <-s.results
	if s.credit -= len(r.response.All(responseEvents)); s.credit <= 0 {
		s.credit += creditMax
		s.stream.Send(ctx, hosted.Message{}.WithInt(fetchRequested, creditMax))
	}
	return r.response, r.err
}

// close ends the call. It does nothing if s is nil.
func (s *subscription) close() {
	if s == nil {
		return
	}
	s.cancel()
	for range s.results { // until the goroutine has ended
	}
	s.stream.Close()
}
