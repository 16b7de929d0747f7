package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/service"
)

// hiddenTopic replaces the name of a topic that the caller may not describe.
const hiddenTopic = "(hidden)"

// hideTopics removes the names of the topics that the caller may not describe from all responses. It works on their
// text, because the names also appear in reasons, in errors and in the stored responses of other callers.
func (s *server) hideTopics(next http.Handler) http.Handler {
	words := regexp.MustCompile(`[\w.-]+`)
	jsonStrings := regexp.MustCompile(`"(?:[^"\\]|\\.)*":?`)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if service.CallerOf(r.Context()) == nil || authorizeRead(r.Context()) != nil {
			next.ServeHTTP(w, r)
			return
		}
		held := &heldResponse{ResponseWriter: w, status: http.StatusOK}
		next.ServeHTTP(held, r)
		hidden, err := s.hiddenTopics(r.Context())
		if err != nil {
			const failure = "cannot check your permissions on the topics, but the request may have taken effect"
			service.Refuse(w, http.StatusServiceUnavailable, http.StatusServiceUnavailable, failure)
			return
		}
		hide := func(text string) string { return words.ReplaceAllStringFunc(text, hidden.replace) }
		body := held.body.String()
		switch {
		case len(hidden) == 0:
		case strings.HasPrefix(w.Header().Get("Content-Type"), "application/json"):
			body = jsonStrings.ReplaceAllStringFunc(body, func(quoted string) string { return editValue(quoted, hide) })
		default:
			body = hide(body)
		}
		w.WriteHeader(held.status)
		_, _ = w.Write([]byte(body)) // fails only if the client has disconnected
	})
}

// editValue edits a JSON string, unless a colon shows that it is the name of a member.
func editValue(quoted string, edit func(string) string) string {
	var text string
	if json.Unmarshal([]byte(quoted), &text) != nil {
		return quoted
	}
	edited, _ := json.Marshal(edit(text)) // a string has a JSON form
	return string(edited)
}

// topicSet is a set of topic names.
type topicSet map[string]bool

// replace hides a word that is a topic in the set, or a partition such as orders-3.
func (set topicSet) replace(word string) string {
	bare := strings.TrimRight(word, ".")
	for _, topic := range []string{word, bare, strings.TrimSuffix(strings.TrimRight(bare, "0123456789"), "-")} {
		if set[topic] && (topic == word || strings.ContainsAny(word[len(topic):][:1], "-.")) {
			return hiddenTopic + word[len(topic):]
		}
	}
	return word
}

// hiddenTopics returns the topics that the caller may not describe.
func (s *server) hiddenTopics(ctx context.Context) (topicSet, error) {
	caller := service.CallerOf(ctx)
	if caller == nil {
		return nil, nil
	}
	snapshot, err := s.engine.Latest()
	if snapshot == nil {
		snapshot, err = s.engine.Sample(ctx)
	}
	if snapshot == nil {
		return nil, err
	}
	var topics []string
	for _, p := range snapshot.Cluster.Partitions {
		topics = append(topics, p.Topic)
	}
	topics = slices.Compact(topics)
	allowed, err := caller.MayEach(ctx, kmsg.ACLOperationDescribe, topics)
	hidden := topicSet{}
	for i, may := range allowed {
		if !may {
			hidden[topics[i]] = true
		}
	}
	return hidden, err
}

// heldResponse collects the status and the body of a response.
type heldResponse struct {
	http.ResponseWriter
	status int
	body   bytes.Buffer
}

func (h *heldResponse) WriteHeader(status int)      { h.status = status }
func (h *heldResponse) Write(b []byte) (int, error) { return h.body.Write(b) }
