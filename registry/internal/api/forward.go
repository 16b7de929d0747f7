package api

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"

	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/registry/internal/store"
)

const (
	// forwardHeader marks a request that another instance has forwarded. Confluent Schema Registry
	// uses the same header.
	forwardHeader = "X-Forward"
	// positionHeader carries the offset up to which the topic must be read to observe a change.
	positionHeader = "X-Moldau-Position"
	// responseBytesMax is the maximum size of the leader's response.
	responseBytesMax = 64 << 20
)

// errStaleLeader indicates that the presumed leader did not handle a request, and that it is safe
// to retry with the next leader.
var errStaleLeader = errors.New("no longer the leader")

// forward sends a request to the leader with the caller's credentials. It returns after this
// instance has read what the leader wrote, so later responses reflect the change.
func (a *api) forward(w http.ResponseWriter, c *call, leader string) error {
	if c.Header.Get(forwardHeader) != "" { // two instances each consider the other the leader
		return &store.Error{Code: 50004, Message: "Leader not known."}
	}
	ctx, cancel := a.Core.While(c.Context(), leader)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, c.Method, leader+c.URL.RequestURI(), bytes.NewReader(c.body))
	if err != nil {
		return err
	}
	for _, name := range []string{"Content-Type", "Accept", "Authorization"} {
		if value := c.Header.Get(name); value != "" {
			req.Header.Set(name, value)
		}
	}
	req.Header.Set(forwardHeader, "true")
	resp, err := a.HTTP.Do(req)
	var unsent *net.OpError
	if errors.As(err, &unsent) && unsent.Op == "dial" {
		return fmt.Errorf("%w: %w", errStaleLeader, &store.Error{Code: 50003, Message: fmt.Sprintf("Error while forwarding the request to the leader %s: %v", leader, err)})
	}
	if err != nil && ctx.Err() != nil && c.Context().Err() == nil && c.Method != http.MethodDelete {
		return errStaleLeader // the next leader sees anything that this leader wrote
	}
	if err != nil {
		return &store.Error{Code: 50003, Message: fmt.Sprintf("Error while forwarding the request to the leader %s, which may have taken effect: %v", leader, err)}
	}
	defer resp.Body.Close()
	response, err := httpclient.ReadBody(resp.Body, responseBytesMax)
	if err != nil {
		return &store.Error{Code: 50003, Message: fmt.Sprintf("Error while forwarding the request to the leader %s: %v", leader, err)}
	}
	if resp.StatusCode == http.StatusInternalServerError && bytes.Contains(response, []byte(`"error_code":50004`)) {
		return fmt.Errorf("%w: %w", errStaleLeader, &store.Error{Code: 50004, Message: "Leader not known."})
	}
	if position, err := strconv.ParseInt(resp.Header.Get(positionHeader), 10, 64); err == nil {
		if err := a.Core.Await(c.Context(), position); err != nil {
			a.Logger.Warn("this instance has not read a forwarded change yet", "position", position, "error", err)
		}
	}
	for _, name := range []string{"Content-Type", "Retry-After"} {
		w.Header()[name] = resp.Header.Values(name)
	}
	w.WriteHeader(resp.StatusCode)
	_, _ = w.Write(response) // fails only if the client has disconnected
	return errResponded
}
