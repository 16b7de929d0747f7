package service_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/service"
)

// toy returns a minimal service that reports the number of topics in the cluster.
func toy() service.Definition {
	return service.Definition{
		Name: "toy", About: "a service that counts topics", Settings: []service.Setting{{Name: "greeting", Default: "topics:"}},
		Run: func(ctx context.Context, h *service.Host) error {
			client, err := h.Client()
			if err != nil {
				return err
			}
			mux := http.NewServeMux()
			mux.HandleFunc("GET /count", func(w http.ResponseWriter, r *http.Request) {
				topics, err := kadm.NewClient(client).ListTopics(r.Context())
				if err != nil {
					service.Refuse(w, http.StatusServiceUnavailable, 50001, err.Error())
					return
				}
				fmt.Fprintln(w, h.Settings.Text("greeting"), len(topics))
			})
			h.Ready()
			return h.Serve(ctx, mux)
		},
	}
}

func TestToy(t *testing.T) {
	url, stop := start(t, toy(), "greeting=there are")
	if status, body := call(t, "GET", url+"/count", nil); status != http.StatusOK || body != "there are 2\n" {
		t.Errorf("got %d %q", status, body)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}
