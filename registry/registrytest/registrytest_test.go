package registrytest_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/brokertest"
	"github.com/moldau/moldau/registry/registrytest"
)

func TestRegistryStoresASchema(t *testing.T) {
	url := registrytest.New(t, brokertest.New(t).Addrs()).URL()
	schema := strings.NewReader(`{"schema": "\"int\""}`)
	response, err := http.Post(url+"/subjects/s/versions", "application/json", schema)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); !strings.Contains(string(body), `"id":1`) {
		t.Errorf("%s: %s", response.Status, body)
	}
}

func TestFailedStartNamesTheCause(t *testing.T) {
	_, err := registrytest.Start(nil, nil)
	if err == nil || !strings.Contains(err.Error(), "no broker given") {
		t.Errorf("got %v", err)
	}
}
