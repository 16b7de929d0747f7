package topicadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// controller responds in reverse order, and treats some topic names specially.
type controller struct{ batches []int }

func (c *controller) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	topics := req.(*kmsg.CreateTopicsRequest).Topics
	c.batches = append(c.batches, len(topics))
	resp := kmsg.NewPtrCreateTopicsResponse()
	for _, t := range slices.Backward(topics) {
		r := kmsg.CreateTopicsResponseTopic{Topic: t.Topic}
		switch t.Topic {
		case "omitted":
			continue
		case "slow":
			return nil, context.DeadlineExceeded
		case "exists":
			r.ErrorCode = kerr.TopicAlreadyExists.Code
		case "managed":
			if len(t.Configs) != 1 || t.Configs[0].Name != "cleanup.policy" {
				r.ErrorCode = kerr.PolicyViolation.Code
			}
		case "forbidden":
			r.ErrorCode, r.ErrorMessage = kerr.PolicyViolation.Code, new("too few replicas")
		}
		resp.Topics = append(resp.Topics, r)
	}
	return resp, nil
}

func TestEnsure(t *testing.T) {
	for _, c := range []struct {
		name string
		want error
		text string
	}{
		{"new", nil, ""},
		{"exists", nil, ""},
		{"omitted", errOmitted, ""},
		{"slow", context.DeadlineExceeded, ""},
		{"forbidden", kerr.PolicyViolation, "too few replicas"},
	} {
		err := Ensure(t.Context(), &controller{}, Spec{Name: c.name})
		if !errors.Is(err, c.want) || !strings.Contains(fmt.Sprint(err), c.text) {
			t.Errorf("%s: got %v, want %v with %q", c.name, err, c.want, c.text)
		}
	}
}

func TestBatches(t *testing.T) {
	for _, c := range []struct {
		topics     int
		partitions int32
		want       []int
	}{{0, 1, nil}, {450, -1, []int{200, 200, 50}}, {5, 900, []int{2, 2, 1}}, {2, 9000, []int{1, 1}}} {
		var specs []Spec
		for i := range c.topics {
			specs = append(specs, Spec{Name: strconv.Itoa(i), Partitions: c.partitions})
		}
		var cluster controller
		results, err := CreateAll(t.Context(), &cluster, Options{}, specs)
		created := slices.EqualFunc(results, specs, func(r Result, s Spec) bool { return r == Result{Name: s.Name} })
		if err != nil || !created || !slices.Equal(cluster.batches, c.want) {
			t.Errorf("%+v: got the batches %v, the results %v and the error %v", c, cluster.batches, results, err)
		}
	}
}

func TestRejectedTuningIsOmitted(t *testing.T) {
	configs := map[string]string{"cleanup.policy": "compact", "segment.bytes": "4194304"}
	tuning := []string{"segment.bytes"}
	for _, c := range []struct {
		spec Spec
		want error
	}{
		{Spec{Name: "managed", Configs: configs, Tuning: tuning}, nil},
		{Spec{Name: "managed", Configs: configs}, kerr.PolicyViolation},
		{Spec{Name: "forbidden", Configs: configs, Tuning: tuning}, kerr.PolicyViolation},
	} {
		err := Create(t.Context(), &controller{}, c.spec)
		if !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v, want %v", c.spec, err, c.want)
		}
	}
}
