package api

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/internal/errorresponse"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// schemaPageBytes is the size after which a page of the registry's topic ends.
const schemaPageBytes = 1 << 20

// schemas handles a DescribeCluster request that carries a schemaapi.Request. It returns nil for any
// other. req is nil for a call from within the node.
func (h *Handler) schemas(req *server.Request, r *kmsg.DescribeClusterRequest) kmsg.Response {
	request, err := schemaapi.ParseRequest(r)
	switch {
	case errors.Is(err, schemaapi.ErrUnsupported) || h.cfg.Validation == nil:
		return nil
	case err != nil:
		return errorresponse.New(r, kafka.ErrInvalidRequest, "invalid schema request: "+err.Error())
	case req != nil:
		may := h.accessFor(req)
		if request.Read == nil && !may.May(acl.Read, acl.Topic, request.Topic) {
			may.AuditDenied(req.Key)
			return access.DeniedResponse(r, acl.Topic)
		}
		if request.Read != nil && (!may.MayCluster(acl.ClusterAction) || !h.cfg.Settings.BetweenBrokers(req.Conn.Listener.Name)) {
			may.AuditDenied(req.Key)
			return access.DeniedResponse(r, acl.Cluster)
		}
	}
	img := h.cfg.Manager.Image()
	topic := img.TopicByName(request.Topic)
	if topic == nil {
		return errorresponse.New(r, kafka.ErrUnknownTopicOrPartition, "the topic does not exist")
	}
	if request.Read == nil {
		return schemaapi.NewResponse(new(h.cfg.Validation.Report(topic.ID)))
	}
	page, err := h.schemaPage(img, topic, *request.Read)
	if err == nil && page.Last && request.Read.Confirm && !h.stillLeads(req, kafka.TopicPartition{Topic: topic.ID}, img) {
		err = errors.New("the controller has not confirmed the leader")
	}
	if err != nil {
		return errorresponse.New(r, codeOf(err, kafka.ErrLeaderNotAvailable), err.Error())
	}
	return schemaapi.NewResponse(page)
}

// schemaPage reads committed records from the only partition of the registry's topic.
func (h *Handler) schemaPage(img *metaimage.Image, topic *metaimage.Topic, r schemaapi.Read) (*schemaapi.Page, error) {
	hd, code := h.topicHandle(topic, 0)
	if hd == nil {
		return nil, code
	}
	epoch := topic.Partition(0).LeaderEpoch
	start, startErr := committedOffset(hd, epoch, replica.TimestampEarliest)
	end, endErr := committedOffset(hd, epoch, replica.TimestampLatest)
	if err := cmp.Or(startErr, endErr); err != nil {
		return nil, err
	}
	state, _ := img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: topic.Name}, mirrorapi.StateConfig)
	page := &schemaapi.Page{Generation: fmt.Sprintf("%v/%d", topic.ID, epoch), Next: r.From, Mirror: mirrorapi.State(state.Value).ReadOnly()}
	if r.Generation != page.Generation || r.From < start || r.From > end {
		page.First, page.Next = true, start
	}
	if page.Next < end {
		if err := h.fillPage(page, hd, epoch); err != nil {
			return nil, err
		}
	}
	page.Last = page.Next >= end
	return page, nil
}

func committedOffset(hd *shard.Handle, epoch int32, which int64) (int64, error) {
	q := &shard.Query{Handle: hd, Kind: shard.QueryOffset, ListOffset: replica.ListOffset{Timestamp: which, CurrentLeaderEpoch: epoch, ReadCommitted: true}}
	if !q.Do() {
		return 0, kafka.ErrNotLeaderOrFollower
	}
	if q.Listed.Code != kafka.ErrNone {
		return 0, q.Listed.Code
	}
	return q.Listed.Offset, nil
}

// fillPage adds the records from page.Next on, and advances that offset.
func (h *Handler) fillPage(page *schemaapi.Page, hd *shard.Handle, epoch int32) error {
	room := bound.Of("api.schema-page-bytes", schemaPageBytes, 512, 4096)
	data, aborted, err := h.readCommitted(hd, replica.Fetch{
		Offset: page.Next, CurrentLeaderEpoch: epoch, LastFetchedEpoch: replica.NoEpoch, MaxBytes: room, AtLeastOne: true, ReadCommitted: true, LeaderOnly: true,
	})
	for err == nil && room > 0 && len(data) > 0 {
		var header batch.Header
		var raw []byte
		if header, raw, data, err = batch.Next(data); err != nil {
			return err
		}
		void := header.IsControl() || header.Count == 0 || header.IsTransactional() && slices.ContainsFunc(aborted, func(t seglog.AbortedTxn) bool {
			return t.ProducerID == header.ProducerID && t.FirstOffset <= header.BaseOffset && header.BaseOffset < t.LastOffset
		})
		if err = batch.CheckCRC(raw); err == nil && !void {
			err = shareHost{h}.Records(header, raw, func(r *batch.Record) {
				if r.Offset >= page.Next {
					page.Records = append(page.Records, schemaapi.Record{Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)})
					room -= r.Size
				}
			})
		}
		page.Compacted = page.Compacted || header.BaseOffset > page.Next || header.Count <= header.LastOffsetDelta
		page.Next = header.NextOffset()
	}
	return err
}

// readCommitted returns at least one decrypted batch, and the aborted transactions in the range.
func (h *Handler) readCommitted(hd *shard.Handle, ask replica.Fetch) (data []byte, aborted []seglog.AbortedTxn, err error) {
	fetch := &shard.Fetch{Parts: []shard.FetchPart{{Handle: hd, Ask: ask}}, Wait: shard.NewFetchWait()}
	fetch.Wait.Arm(1, 0)
	fetch.Send()
	life.Receive(h.cfg.Life, fetch.Wait.Wake())
	result := &fetch.Parts[0].Answer
	if result.Code != kafka.ErrNone || result.Available == 0 {
		return nil, nil, cmp.Or(result.Code, kafka.ErrOffsetNotAvailable)
	}
	ext, err := hd.Read(result.Plan)
	if ext == nil {
		return nil, nil, cmp.Or(err, logdir.ErrOutOfRange)
	}
	defer ext.Release()
	if err := hd.Unseal(ext, result.Plan); err != nil {
		return nil, nil, err
	}
	data = make([]byte, ext.Len)
	if n, err := ext.File.ReadAt(data, ext.Off); n < len(data) {
		ext.Unread(ext.Off+int64(n), err)
		return nil, nil, fmt.Errorf("read the log: %w", err)
	}
	if result.Aborted {
		aborted, err = hd.Partition().AbortedTransactions(ask.Offset, result.Plan.UpTo)
	}
	if !ext.Valid() || len(data) == 0 {
		return nil, nil, logdir.ErrOutOfRange
	}
	return data, aborted, err
}
