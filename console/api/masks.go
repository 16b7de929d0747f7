package api

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/console/internal/outline"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/protocol/shareapi"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/serde"
)

const (
	// maskCheckInterval is how long the comparison of a mask with a subject stays valid.
	maskCheckInterval = 10 * time.Second
	// maskTopicsMax limits the topics whose schemas are compared with one mask.
	maskTopicsMax = 200
	// maskVersionsMax limits the versions of a subject that are searched for a field.
	maskVersionsMax = 100
	// maskSampledMax limits the topics that doctor samples for one mask.
	maskSampledMax = 10
)

// Mask hides part of each record in the matching topics.
type Mask struct {
	Text  string // as it is configured
	Topic string // a topic name, or a prefix followed by *
	// Paths holds the steps of each path that the text can mean. All start with the same step.
	Paths [][]string
}

func (m Mask) matches(topic string) bool {
	prefix, isPrefix := strings.CutSuffix(m.Topic, "*")
	return m.Topic == topic || (isPrefix && strings.HasPrefix(topic, prefix))
}

// part returns key, value or header.
func (m Mask) part() string { return m.Paths[0][0] }

// hidesWholePart reports whether the mask names no field, so that it cannot miss.
func (m Mask) hidesWholePart() bool {
	return slices.ContainsFunc(m.Paths, func(path []string) bool { return len(path) == 1 })
}

// masks returns the masks that apply to the caller in the request's topic.
func (r *request) masks() records.Masks { return r.masksOf(r.PathValue("topic")) }

// masksOf returns the masks that apply to the caller in a topic. A mask for a field that the schema lacks is probably
// misspelled, so it hides the whole key or value.
func (r *request) masksOf(topic string) (m records.Masks) {
	if c := service.CallerOf(r.Context()); c != nil && c.Name != "" && slices.Contains(r.api.Unmasked, c.Name) {
		return nil
	}
	if source, copies := shareapi.DeadLetterSource(topic); copies {
		m = r.masksOf(source)
	}
	for _, mask := range r.api.Masks {
		if !mask.matches(topic) {
			continue
		}
		m = append(m, mask.Paths...)
		if r.api.presenceOf(r.Context(), r.cluster, mask, topic) != fieldAbsent {
			continue
		}
		others := r.api.byPresence(r.Context(), r.cluster, mask, matchingTopics(r.Context(), r.cluster, mask))
		if len(others[fieldPresent]) == 0 {
			m = append(m, []string{mask.part()})
		}
	}
	return m
}

// presence is the result of comparing a mask with the schemas of a topic.
type presence int

const (
	fieldUnknown presence = iota // the topic has no schema with fields, or the registry has never responded
	fieldPresent
	fieldAbsent
)

// presenceCache holds the recent comparisons.
type presenceCache struct {
	mu      sync.Mutex
	results map[presenceKey]cachedPresence
}

type presenceKey struct{ cluster, mask, topic string }

type cachedPresence struct {
	presence
	at clock.Mono
}

// presenceOf compares a mask with a topic's subject. While the registry fails, the previous result stands.
func (a *API) presenceOf(ctx context.Context, c *Cluster, mask Mask, topic string) presence {
	if c.SchemaOf == nil || mask.part() == "header" || mask.hidesWholePart() {
		return fieldUnknown
	}
	key, cache := presenceKey{c.Name, mask.Text, topic}, &a.presences
	cache.mu.Lock()
	last, known := cache.results[key]
	cache.mu.Unlock()
	if known && a.Clock.Mono().Sub(last.at) < maskCheckInterval {
		return last.presence
	}
	// The lookup has no caller, so that its result does not depend on one user's permissions.
	lookup, cancel := timeout.Context(context.Background(), a.Clock, checkTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	found, err := searchVersions(lookup, c, mask, topic+"-"+mask.part())
	if ctx.Err() != nil { // an abandoned lookup must not turn the check off for others
		return last.presence
	}
	if err != nil {
		found = last.presence
	}
	now := a.Clock.Mono()
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if cache.results == nil || len(cache.results) > maskTopicsMax*maskTopicsMax {
		cache.results = map[presenceKey]cachedPresence{}
	}
	cache.results[key] = cachedPresence{found, now}
	return found
}

// searchVersions also searches the older versions of a subject, because the topic can still have their records.
func searchVersions(ctx context.Context, c *Cluster, mask Mask, subject string) (presence, error) {
	latest, err := c.LatestVersionOf(ctx, subject)
	result := fieldUnknown
	for version := latest; version > max(latest-maskVersionsMax, 0); version-- {
		s, err := c.SchemaOf(ctx, subject, version)
		if isNotFound(err) {
			continue
		}
		if err != nil {
			return result, err
		}
		for _, path := range mask.Paths {
			has, known := outline.HasPath(s, path[1:])
			if has {
				return fieldPresent, nil
			}
			if known {
				result = fieldAbsent
			}
		}
	}
	if isNotFound(err) {
		return fieldUnknown, nil
	}
	return result, err
}

func isNotFound(err error) bool {
	rejected, ok := errors.AsType[*serde.Error](err)
	return ok && rejected.Status == http.StatusNotFound
}

// matchingTopics returns the first maskTopicsMax topics of a mask.
func matchingTopics(ctx context.Context, c *Cluster, mask Mask) []string {
	topics := slices.DeleteFunc(slices.Sorted(maps.Keys(c.Watch.Glance(ctx).Topics)), func(topic string) bool {
		return !mask.matches(topic)
	})
	return topics[:min(len(topics), maskTopicsMax)]
}

// byPresence groups topics by their presence. It stops at the first topic whose schema has the field.
func (a *API) byPresence(ctx context.Context, c *Cluster, mask Mask, topics []string) map[presence][]string {
	groups := map[presence][]string{}
	for _, topic := range topics {
		found := a.presenceOf(ctx, c, mask, topic)
		groups[found] = append(groups[found], topic)
		if found == fieldPresent {
			break
		}
	}
	return groups
}

// WatchMasks periodically reports the masks that may hide nothing in the first cluster, until ctx is done.
func (a *API) WatchMasks(ctx context.Context, report func([]healthapi.Mask)) {
	for len(a.Masks) > 0 {
		if picture := a.Clusters[0].Watch.Glance(ctx); picture.At != 0 && !picture.Stale {
			var doubtful []healthapi.Mask
			for _, mask := range a.Masks {
				status := healthapi.Mask{Text: mask.Text, Paths: mask.Paths}
				status.State, status.Topics = a.stateOf(ctx, mask)
				if status.State != "" {
					doubtful = append(doubtful, status)
				}
			}
			report(doubtful)
		}
		if !a.Clock.Sleep(healthapi.Interval, ctx.Done()) {
			return
		}
	}
}

// stateOf returns "" if a mask is known to apply. Otherwise it also returns the topics to sample.
func (a *API) stateOf(ctx context.Context, mask Mask) (healthapi.MaskState, []string) {
	hasTopics := func(c *Cluster) bool { return len(matchingTopics(ctx, c, mask)) > 0 }
	if !slices.ContainsFunc(a.Clusters, hasTopics) {
		return healthapi.MaskNoTopic, nil
	}
	groups := a.byPresence(ctx, a.Clusters[0], mask, matchingTopics(ctx, a.Clusters[0], mask))
	switch unknown := groups[fieldUnknown]; {
	case mask.hidesWholePart() || len(groups[fieldPresent]) > 0:
	case len(groups[fieldAbsent]) > 0:
		return healthapi.MaskNoField, nil
	case len(unknown) > 0:
		return healthapi.MaskUnverified, unknown[:min(len(unknown), maskSampledMax)]
	}
	return "", nil
}
