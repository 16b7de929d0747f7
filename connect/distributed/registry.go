package distributed

import (
	"context"
	"net/http"

	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/sibling"
	"github.com/moldau/moldau/internal/service"
)

// ownRegistry returns a client for the registry of the worker's node, with the worker's identity. It returns nil if the
// node has none, or if the worker's properties name a registry, whose schema IDs could mean other schemas.
func ownRegistry(h *service.Host) *http.Client {
	const setting = "value.converter.schema.registry.url"
	registry, err := sibling.New(sibling.Config{
		Kind: "registry", Setting: setting, Host: h, Clock: h.Clock, Transport: h.Among(httpclient.NewBase()),
		Discover: func(context.Context) string { return "" },
	})
	namesOne := h.Settings.Text(setting)+h.Settings.Text("key.converter.schema.registry.url") != ""
	if err != nil || namesOne || !registry.Configured() {
		return nil
	}
	return httpclient.Over(asWorker{registry}, 0)
}

// asWorker signs in as the worker, unless the converter has its own credentials.
type asWorker struct{ registry *sibling.Service }

func (w asWorker) RoundTrip(r *http.Request) (*http.Response, error) {
	return w.registry.Send(r, sibling.Identity{Caller: r.Header.Get("Authorization"), Own: true})
}
