package newtopic

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
)

// sleepless is a clock whose sleeps end immediately.
type sleepless struct{ clock.Clock }

func (sleepless) Sleep(time.Duration, <-chan struct{}) bool { return true }

// The user may not read the brokers' properties, and the broker learns about the topic late.
func TestAwaitAsksTheController(t *testing.T) {
	for dryRun, want := range map[int16]error{
		kerr.TopicAlreadyExists.Code:       nil,
		kerr.RequestTimedOut.Code:          nil,
		kerr.TopicAuthorizationFailed.Code: kerr.UnknownTopicOrPartition,
		0:                                  kerr.UnknownTopicOrPartition,
	} {
		err := awaitLateTopic(t, dryRun)
		if !errors.Is(err, want) {
			t.Errorf("a dry run returns the code %d: got %v, want %v", dryRun, err, want)
		}
	}
}

func awaitLateTopic(t *testing.T, dryRun int16) error {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Close()
	unknown := 0
	fake.Control(func(request kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		switch resp := request.ResponseKind().(type) {
		case *kmsg.MetadataResponse:
			if len(request.(*kmsg.MetadataRequest).Topics) == 0 {
				break
			}
			unknown++
			resp.Topics = []kmsg.MetadataResponseTopic{{Topic: new("t"), ErrorCode: kerr.UnknownTopicOrPartition.Code}}
			return resp, nil, unknown < 2*lookups
		case *kmsg.DescribeConfigsResponse:
			resp.Resources = []kmsg.DescribeConfigsResponseResource{{ErrorCode: kerr.ClusterAuthorizationFailed.Code}}
			return resp, nil, true
		case *kmsg.CreateTopicsResponse:
			if !request.(*kmsg.CreateTopicsRequest).ValidateOnly {
				t.Error("the request creates the topic")
			}
			resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: "t", ErrorCode: dryRun}}
			return resp, nil, true
		}
		return nil, nil, false
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	_, err = Await(t.Context(), sleepless{}, client, "t")
	return err
}
