package api

import (
	"fmt"
	"net/http"
	"time"

	"github.com/moldau/moldau/internal/client/admin"
)

const internalTopicsTimeout = 10 * time.Second

// internalTopics decides which topics hold the state of the brokers or of a service.
type internalTopics struct {
	ofCluster admin.InternalTopics
	marked    func(topic string) bool // by moldau.console.internal.topics
}

// internalTopics asks the cluster, because a service may have started after the last snapshot.
func (r *request) internalTopics() (internalTopics, error) {
	ofCluster, err := r.admin().InternalTopics(r.Context())
	if err != nil { // the client of a caller that the console authorizes itself cannot send the request
		ofCluster, err = admin.NewClient(r.cluster.Client, internalTopicsTimeout).InternalTopics(r.Context())
	}
	return internalTopics{ofCluster, r.cluster.Watch.Marked}, err
}

func (t internalTopics) has(topic string) bool { return t.ofCluster.Has(topic) || t.marked(topic) }

// rejectInternal returns an error if a topic is internal.
func (r *request) rejectInternal(topic string) error {
	internal, err := r.internalTopics()
	if err == nil && internal.has(topic) {
		return errInternalTopic(topic)
	}
	return err
}

func errInternalTopic(topic string) error {
	return httpError{http.StatusForbidden, fmt.Sprintf("%s is an internal topic, which holds the state of the cluster or of a service", topic)}
}
