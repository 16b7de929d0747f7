package admin

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/kafkaclient/violation"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// ProducePolicies lists the reasons for which a broker rejects records with POLICY_VIOLATION.
const ProducePolicies = "the topic may be a read-only mirror topic or an unfinished restore, or its tenant may have reached its storage limit"

// ExplainProduce adds the cause to a producer's POLICY_VIOLATION or INVALID_RECORD, because the client
// library discards the broker's message. It returns other errors unchanged.
func (c *Client) ExplainProduce(ctx context.Context, topic string, err error) error {
	if !errors.Is(err, kerr.PolicyViolation) {
		return violation.Explain(ctx, c.raw, topic, err)
	}
	configs := c.topicValues(ctx, topic)
	switch reason := readOnlyReason(topic, configs); {
	case reason != "":
		return RequestError(kerr.PolicyViolation, reason)
	case len(configs) > 0:
		return RequestError(kerr.PolicyViolation, "a policy rejects writes to topic "+topic+": check its tenant's storage limit with moldau tenant usage")
	}
	return RequestError(kerr.PolicyViolation, ProducePolicies)
}

// topicValues returns the configs of a topic. The result is empty if the user cannot read them.
func (c *Client) topicValues(ctx context.Context, topic string) map[string]string {
	entries, _ := c.DescribeConfigs(ctx, TopicResource(topic)) // they only explain the broker's decision
	values := map[string]string{}
	for _, e := range entries {
		values[e.Name] = orEmpty(e.Value)
	}
	return values
}

// readOnlyReason returns why clients cannot change the records of a topic, or "".
func readOnlyReason(topic string, configs map[string]string) string {
	switch state := mirrorapi.State(configs[mirrorapi.StateConfig]); {
	case mirrorapi.Restoring(state, configs[mirrorapi.SourceConfig]):
		return fmt.Sprintf("the restore of topic %s is not finished: if moldau backup restore was interrupted, run it again", topic)
	case state.ReadOnly():
		return fmt.Sprintf("topic %s is a read-only mirror topic: use its source, or run moldau mirror promote", topic)
	}
	return ""
}

// purgeObstacle returns why a broker would not delete the records of a topic, or "".
func purgeObstacle(topic string, configs map[string]string) string {
	if reason := readOnlyReason(topic, configs); reason != "" {
		return reason
	}
	if policy := configs["cleanup.policy"]; strings.Contains(policy, "compact") && !strings.Contains(policy, "delete") {
		return "the topic is only compacted: set cleanup.policy=compact,delete first, which also enables its retention limits"
	}
	return ""
}
