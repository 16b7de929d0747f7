package consume

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// parseRange parses --offset and --until, and returns the start position.
func (c *options) parseRange(now time.Time) (startPoint, error) {
	from, err := parseStart(c.offset, now)
	for i := 0; err != nil && c.until == "" && i < len(c.offset); i++ { // a time contains colons too
		if c.offset[i] != ':' {
			continue
		}
		first, last := cmp.Or(c.offset[:i], "start"), cmp.Or(c.offset[i+1:], "end")
		if first[0] == '@' && last != "end" {
			last = "@" + strings.TrimPrefix(last, "@")
		}
		start, firstErr := parseStart(first, now)
		if _, lastErr := parseStart(last, now); firstErr == nil && lastErr == nil {
			from, c.until, err = start, last, nil
		}
	}
	if err != nil || c.until == "" {
		return from, err
	}
	c.stop, err = parseStart(c.until, now)
	if err != nil || c.stop.kind == fromStart || c.stop.kind == fromLast {
		return from, fmt.Errorf("invalid end %q: must be end, an offset or @TIME", c.until)
	}
	if c.stop.kind == from.kind && c.stop.value < from.value {
		return from, fmt.Errorf("the end %q is before the start", c.until)
	}
	c.exitAtEnd = true
	return from, nil
}

// applyUntil lowers the offsets in the lists to the position in --until.
func (r *consumer) applyUntil(ctx context.Context, lists ...kadm.ListedOffsets) (err error) {
	var atTime kadm.ListedOffsets
	if r.stop.kind == fromTime {
		atTime, err = r.requireOffsets(r.admin.ListOffsetsAfterMilli(ctx, max(r.stop.value, 0), r.topics...))
	}
	for _, ends := range lists {
		ends.Each(func(end kadm.ListedOffset) {
			at, known := atTime.Lookup(end.Topic, end.Partition)
			if r.stop.kind == fromOffset {
				end.Offset = min(end.Offset, r.stop.value)
			} else if known {
				end.Offset = min(end.Offset, at.Offset)
			}
			ends[end.Topic][end.Partition] = end
		})
	}
	return err
}

// matchTopics returns the topics, other than internal topics, whose names contain a match of a pattern.
func matchTopics(ctx context.Context, a *clikit.App, client *kgo.Client, patterns []string) (names []string, err error) {
	var compiled []*regexp.Regexp
	for _, pattern := range patterns {
		expression, err := regexp.Compile(pattern)
		if err != nil {
			return nil, clikit.Usagef("invalid pattern %q: %w", pattern, err)
		}
		compiled = append(compiled, expression)
	}
	ctx, cancel := context.WithTimeout(ctx, a.Timeout)
	defer cancel()
	topics, err := admin.NewClient(client, a.Timeout).ListTopics(ctx, false)
	for _, t := range topics {
		if slices.ContainsFunc(compiled, func(e *regexp.Regexp) bool { return e.MatchString(t.Topic) }) {
			names = append(names, t.Topic)
		}
	}
	if err == nil && len(names) == 0 {
		err = fmt.Errorf("no topic matches %s; 'moldau topic list' shows the topics", strings.Join(patterns, " or "))
	}
	return names, err
}

// outOfRangeShownMax is the maximum number of partitions that a warning lists.
const outOfRangeShownMax = 8

// warnOutOfRange warns about partitions that do not contain the requested start offset. Otherwise
// an offset after the end would silently print nothing. Partitions whose offsets cannot be listed
// are skipped.
func (r *consumer) warnOutOfRange(ctx context.Context, offset int64) {
	starts, _ := r.admin.ListStartOffsets(ctx, r.topics...)
	ends, _ := r.admin.ListEndOffsets(ctx, r.topics...)
	var committed kadm.OffsetResponses
	if r.group != "" { // the group resumes from its committed offsets
		committed, _ = r.admin.FetchOffsets(ctx, r.group)
	}
	var before, after []string
	for _, topic := range clikit.SortedKeys(r.assigned) {
		for _, p := range r.assigned[topic] {
			start, known := starts.Lookup(topic, p)
			end, alsoKnown := ends.Lookup(topic, p)
			if at, ok := committed.Lookup(topic, p); !known || !alsoKnown || start.Err != nil || end.Err != nil || ok && at.Err == nil && at.At >= 0 {
				continue
			}
			text := fmt.Sprintf("%s-%d (start offset %d, end offset %d)", topic, p, start.Offset, end.Offset)
			if offset < start.Offset {
				before = append(before, text)
			} else if offset > end.Offset {
				after = append(after, text)
			}
		}
	}
	warn := func(partitions []string, where, then string) {
		if len(partitions) == 0 {
			return
		}
		more := ""
		if n := len(partitions) - outOfRangeShownMax; n > 0 {
			partitions, more = partitions[:outOfRangeShownMax], fmt.Sprintf("; and %d more", n)
		}
		fmt.Fprintf(r.app.Err, "moldau: offset %d is %s of %s%s: %s\n", offset, where, strings.Join(partitions, "; "), more, then)
	}
	warn(before, "before the start", "reading from the start")
	if r.exitAtEnd {
		warn(after, "after the end", "there is nothing to read")
	} else {
		warn(after, "after the end", "waiting for new records")
	}
}
