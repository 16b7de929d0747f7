package service_test

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/service"
)

// TestKilled checks that a pending write fails when the service is killed. It uses several writes,
// because franz-go loses such a write only occasionally.
func TestKilled(t *testing.T) {
	life, kill := context.WithCancel(t.Context())
	defer kill()
	cluster := newCluster(t)
	cluster.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		kill()
		return nil, errors.New("the connection ends"), true
	})
	def := toy()
	def.Run = func(ctx context.Context, h *service.Host) error {
		h.Ready()
		if err := h.Serve(ctx, http.NotFoundHandler()); err != nil {
			return err
		}
		var all sync.WaitGroup
		for range 16 {
			client, err := h.Client()
			if err != nil {
				return err
			}
			all.Go(func() {
				if client.ProduceSync(context.Background(), &kgo.Record{Topic: "one", Value: []byte("late")}).FirstErr() == nil {
					t.Error("a killed service writes")
				}
			})
		}
		all.Wait()
		return nil
	}
	_, stop := startOn(life, t, cluster, def)
	if err := stop(); err != nil {
		t.Error(err)
	}
}
