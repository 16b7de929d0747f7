package tcpclient

import (
	"testing"

	"github.com/moldau/moldau/connect/sdk"
)

// TestCheckAddress opens no connection.
func TestCheckAddress(t *testing.T) {
	for address, refused := range map[string]bool{
		"169.254.169.254:80": true, "[::ffff:169.254.170.2]:80": true, "[fd00:ec2::254%eth0]:80": true, "127.0.0.1:27017": false, "169.254.20.10:6379": false,
	} {
		if err := CheckAddress(sdk.Host{}, address); (err != nil) != refused {
			t.Errorf("%s: got %v", address, err)
		}
		if err := CheckAddress(sdk.Host{Identity: true}, address); err != nil {
			t.Errorf("%s with the operator's consent: %v", address, err)
		}
	}
}
