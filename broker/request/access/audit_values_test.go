package access

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAuditValuesOmitSecrets(t *testing.T) {
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "log.retention.ms", Value: new("1000")},
			{Name: "log.cleanup.policy", Op: kmsg.IncrementalAlterConfigOpAppend, Value: new("compact")},
			{Name: "log.segment.bytes", Op: kmsg.IncrementalAlterConfigOpDelete},
			{Name: "ssl.keystore.key", Value: new("secret")},
			{Name: "listener.name.a.plain.sasl.jaas.config", Value: new("secret")},
			{Name: "ssl.key.pasword", Value: new("secret")},
		},
	}}}
	on := changed(req, nil)
	addValues(req, on)
	const want = "log.retention.ms=1000\nlog.cleanup.policy+=compact\nlog.segment.bytes (removed)\n" +
		"ssl.keystore.key=(hidden)\nlistener.name.a.plain.sasl.jaas.config=(hidden)\nssl.key.pasword=(hidden)"
	if on[0].values != want {
		t.Errorf("got %q, want %q", on[0].values, want)
	}
}
