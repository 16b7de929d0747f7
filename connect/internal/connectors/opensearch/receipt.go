package opensearch

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

// receiptShardsMax is the number of shards that a receipt describes.
const receiptShardsMax = 32

// receipt describes an index after a write.
type receipt struct {
	Index  string              `json:"index"`
	UUID   string              `json:"uuid"`
	TimeMs int64               `json:"time"`
	Shards map[string]position `json:"shards"`
}

// position is a position in the history of a shard. A restore from a snapshot starts another history.
type position struct {
	History  string `json:"h"`
	Sequence int64  `json:"n"`
}

// indexStats is the part of an index's statistics that describes its history.
type indexStats struct {
	UUID   string
	Shards map[string][]shardStats
}

type shardStats struct {
	Routing struct {
		State   string
		Primary bool
	}
	Commit struct {
		UserData struct {
			History string `json:"history_uuid"`
		} `json:"user_data"`
	}
	Sequence struct {
		Max        int64 `json:"max_seq_no"`
		Replicated int64 `json:"global_checkpoint"`
	} `json:"seq_no"`
}

// primary returns a shard's primary, unless it is unavailable or recovering.
func (x indexStats) primary(shard string) (shardStats, bool) {
	for _, s := range x.Shards[shard] {
		if s.Routing.Primary && s.Routing.State == "STARTED" && s.Commit.UserData.History != "" {
			return s, true
		}
	}
	return shardStats{}, false
}

// Verify implements sdk.Verifier.
func (s *sink) Verify(ctx context.Context, receipts []sdk.Receipt) error {
	olds := make([]receipt, len(receipts))
	var names []string
	for i, r := range receipts {
		_ = json.Unmarshal([]byte(r.Text), &olds[i]) // the text of another sink names no index
		if r.Written || r.Due {
			names = append(names, url.PathEscape(olds[i].Index), url.PathEscape(s.lastIndex(r.From)))
		}
	}
	slices.Sort(names)
	names = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
	if len(names) == 0 {
		return nil
	}
	var stats struct{ Indices map[string]indexStats }
	err := s.get(ctx, "/"+strings.Join(names, ",")+"/_stats/docs?level=shards&ignore_unavailable=true&filter_path=**.uuid,**.routing,**.history_uuid,**.seq_no", &stats)
	if err != nil {
		return err
	}
	for i := range receipts {
		r := &receipts[i]
		r.Loss, err = s.loss(ctx, olds[i], stats.Indices[olds[i].Index])
		if err != nil {
			return err
		}
		now, ok := stats.Indices[s.lastIndex(r.From)]
		if r.Written && ok {
			r.Text = s.receiptOf(s.lastIndex(r.From), now)
		}
	}
	return nil
}

func (s *sink) receiptOf(index string, now indexStats) string {
	r := receipt{Index: index, UUID: now.UUID, TimeMs: s.Now().UnixMilli(), Shards: map[string]position{}}
	for _, shard := range sdk.SortedKeys(now.Shards) {
		p, ok := now.primary(shard)
		if ok && len(r.Shards) < receiptShardsMax {
			r.Shards[shard] = position{p.Commit.UserData.History, p.Sequence.Replicated}
		}
	}
	text, _ := json.Marshal(r) // strings and numbers
	return string(text)
}

// loss returns the evidence that an index is an older copy, or "". An index that was deleted, or deleted and
// created again, is not a copy. A restored index keeps its creation date.
func (s *sink) loss(ctx context.Context, old receipt, now indexStats) (string, error) {
	restored := slices.ContainsFunc(sdk.SortedKeys(old.Shards), func(shard string) bool {
		p, ok := now.primary(shard)
		return ok && (p.Commit.UserData.History != old.Shards[shard].History || p.Sequence.Max < old.Shards[shard].Sequence)
	})
	if !restored {
		return "", nil
	}
	if now.UUID != old.UUID {
		var indexes map[string]struct {
			Settings struct {
				CreatedMs int64 `json:"index.creation_date,string"`
			}
		}
		err := s.get(ctx, "/"+url.PathEscape(old.Index)+"/_settings/index.creation_date?flat_settings=true", &indexes)
		if err != nil || indexes[old.Index].Settings.CreatedMs > old.TimeMs {
			return "", err
		}
	}
	return fmt.Sprintf("the index %s has been restored since the sink's last write", old.Index), nil
}

func (s *sink) get(ctx context.Context, path string, response any) error {
	text, status, err := s.request(ctx, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	if status == http.StatusOK {
		return json.Unmarshal(text, response)
	}
	err = fmt.Errorf("GET %s: the server returned %d: %.500s", path, status, text)
	if status == http.StatusBadGateway || status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout {
		return sdk.Retriable(err)
	}
	return err
}
