package services

import (
	"bufio"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/moldau/moldau/internal/java/properties"
)

// siblingPrefix starts the properties that hold the URLs of a node's services. The supervisor sends
// them to each child at its start and after each change. A service that is not ready has an empty
// URL, because another program could take over its port.
const siblingPrefix = "moldau.sibling."

// stopProperty asks a child to shut down. A signal would kill a child that has already received one from systemd.
const stopProperty = "moldau.child.stop"

// siblings holds the URLs that a child process has received.
type siblings struct{ urls sync.Map }

// take stores the URLs among the properties, and returns the other properties.
func (s *siblings) take(given []properties.Property) []properties.Property {
	return slices.DeleteFunc(given, func(p properties.Property) bool {
		name, ok := strings.CutPrefix(p.Name, siblingPrefix)
		if ok {
			s.urls.Store(name, p.Value)
		}
		return ok
	})
}

// follow stores the parent's updates until the parent exits. It calls stop if the parent asks for a shutdown.
func (s *siblings) follow(in *bufio.Reader, stop func()) {
	for {
		given, err := receiveProperties(in)
		if err != nil {
			return
		}
		if lastValue(s.take(given), stopProperty) != "" {
			stop()
		}
	}
}

func (s *siblings) url(name string) (url string, managed bool) {
	value, managed := s.urls.Load(name)
	url, _ = value.(string)
	return url, managed
}

// addresses returns the URLs of all children as properties.
func (c *Supervisor) addresses() (all []properties.Property) {
	for _, one := range c.all {
		one.mu.Lock()
		all = append(all, properties.Property{Name: siblingPrefix + one.name, Value: one.url})
		one.mu.Unlock()
	}
	return all
}

// setURL records the URL of a child, or "" if the child has exited, and notifies all children.
func (c *Supervisor) setURL(one *child, url string) {
	one.mu.Lock()
	one.url = url
	one.mu.Unlock()
	for _, other := range c.all {
		select {
		case other.moved <- struct{}{}:
		default: // a notification is already pending
		}
	}
}

// inform sends a child its properties, and then each change of the URLs until exited is closed or the
// supervisor stops. A write fails only if the child has exited.
func (c *Supervisor) inform(one *child, stdin io.Writer, given []properties.Property, exited <-chan struct{}) {
	for ; sendProperties(stdin, append(given, c.addresses()...)) == nil; given = nil {
		select {
		case <-one.moved:
		case <-c.stopping:
			_ = sendProperties(stdin, []properties.Property{{Name: stopProperty, Value: "true"}})
			return
		case <-exited:
			return
		}
	}
}
