package debezium

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/security/mskiam"
)

func TestSignalTopicNeedsPermissionForHostIdentity(t *testing.T) {
	keys := append(SignalTopicKeys(), sdk.Key{Name: "signal.enabled.channels", Type: sdk.List}, sdk.Key{Name: "topic.prefix"})
	for mechanism, handler := range map[string]string{mskiam.Mechanism: mskiam.ClientHandler, "OAUTHBEARER": mskiam.BearerHandler} {
		c, _ := sdk.NewConfig(keys, map[string]string{
			"signal.enabled.channels": "kafka", "signal.kafka.bootstrap.servers": "127.0.0.1:0",
			"signal.consumer.security.protocol": "SASL_SSL", "signal.consumer.sasl.mechanism": mechanism,
			"signal.consumer.sasl.client.callback.handler.class": handler,
		})
		if p := CheckSignalTopic(c); p == nil || !strings.Contains(p.Text, "connector.host.identity.enable") {
			t.Errorf("%s without the permission: %v", mechanism, p)
		}
		c.Host.Identity = true
		if p := CheckSignalTopic(c); p != nil {
			t.Errorf("%s with the permission: %v", mechanism, p)
		}
	}
}
