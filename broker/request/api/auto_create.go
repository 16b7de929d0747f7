package api

import (
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/internal/errorresponse"
)

// wantedTopicsMax is the maximum number of topics that wait for automatic creation. Excess topics
// are dropped, and clients request them again.
const wantedTopicsMax = 10_000

// wantedTopics holds the missing topics that clients have requested by name. As in Kafka, the
// client gets a response immediately and retries, so a slow controller does not block any
// connection.
type wantedTopics struct {
	wake chan struct{} // capacity 1

	mu    sync.Mutex
	names map[string]struct{}
}

func newWantedTopics() wantedTopics {
	return wantedTopics{wake: make(chan struct{}, 1), names: make(map[string]struct{})}
}

// want queues topics for CreateWanted.
func (w *wantedTopics) want(names []string) {
	w.mu.Lock()
	for _, name := range names {
		if len(w.names) < wantedTopicsMax {
			w.names[name] = struct{}{}
		}
	}
	w.mu.Unlock()
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// take empties the queue and returns the sorted names.
func (w *wantedTopics) take() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	names := make([]string, 0, len(w.names))
	for name := range w.names { //det:ok sorted below
		names = append(names, name)
	}
	clear(w.names)
	slices.Sort(names)
	return names
}

// CreateWanted creates the queued topics until stop is closed. It does not retry a failed creation,
// because a client that still needs the topic requests it again.
func (h *Handler) CreateWanted(stop <-chan struct{}) {
	for {
		select {
		case <-h.wanted.wake:
		case <-stop:
			return
		}
		img := h.cfg.Manager.Image()
		names := slices.DeleteFunc(h.wanted.take(), func(name string) bool { return img.TopicByName(name) != nil })
		if len(names) > 0 {
			h.createTopics(h.send, names)
		}
	}
}

// send is like forward, but does not wait until this broker has applied the change.
func (h *Handler) send(r kmsg.Request) kmsg.Response {
	resp, err := h.cfg.Controllers.Forward(r)
	if err != nil {
		return errorresponse.New(r, codeOf(err, kafka.ErrNotController), err.Error())
	}
	return resp
}
