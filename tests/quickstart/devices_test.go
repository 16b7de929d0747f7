package quickstart

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
)

// addDevices starts an MQTT broker for a page, and gives the page Mosquitto's tools and a port for its webhook.
func (s *session) addDevices(t *testing.T, bin string) {
	peer.Heavy(t) // only the heavy tests install Mosquitto
	for _, tool := range []string{"mosquitto_pub", "mosquitto_sub"} {
		err := os.Symlink(sdktest.MosquittoProgram(t, tool), filepath.Join(bin, tool))
		if err != nil {
			t.Fatal(err)
		}
	}
	s.addresses = append(s.addresses,
		"127.0.0.1:1883", fmt.Sprint("127.0.0.1:", sdktest.Mosquitto(t).Port),
		"8095", fmt.Sprint(ports.Number(t)))
}
