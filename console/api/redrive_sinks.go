package api

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/service"
)

// connectorListBytesMax limits the response that lists the configurations of all connectors.
const connectorListBytesMax = 32 << 20

// deadLetterSink is a connector that writes its dead letters to a topic.
type deadLetterSink struct {
	Name   string   `json:"name"`
	Topics []string `json:"topics"` // empty with topics.regex
}

// deadLetterSinks returns the connectors whose dead letter queue is the request's topic. By default,
// their dead letters have no headers that identify them.
func deadLetterSinks(r *request) (any, error) {
	if _, _, err := r.findTopic(); err != nil {
		return nil, err
	}
	sinks := []deadLetterSink{}
	if r.cluster.Worker == nil {
		return sinks, nil
	}
	req, err := http.NewRequestWithContext(r.Context(), http.MethodGet, "/connectors?expand=info", nil)
	if err != nil {
		return nil, err
	}
	if header := service.CallerOf(r.Context()).Authorization(); header != "" {
		req.Header.Set("Authorization", header)
	}
	resp, err := r.cluster.Worker.RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("cannot list the connectors: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("cannot list the connectors: %s", resp.Status)
	}
	var connectors map[string]struct {
		Info struct {
			Type   string
			Config map[string]string
		}
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, connectorListBytesMax)).Decode(&connectors); err != nil {
		return nil, fmt.Errorf("cannot list the connectors: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(connectors)) {
		info := connectors[name].Info
		if info.Type != "source" && strings.TrimSpace(info.Config["errors.deadletterqueue.topic.name"]) == r.PathValue("topic") {
			sinks = append(sinks, deadLetterSink{name, strings.Fields(strings.ReplaceAll(info.Config["topics"], ",", " "))})
		}
	}
	return sinks, nil
}
