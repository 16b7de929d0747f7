package matrix

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// traceLinesMax limits the trace of a history.
const traceLinesMax = 150

// tap delays and loses the responses for the producers of one history, and traces their requests.
type tap struct {
	requested chan struct{} // signals a Produce request
	disturbed chan struct{} // signals a Produce response that has an error or that a doomed broker has sent

	mu     sync.Mutex
	held   chan struct{} // if not nil, Produce responses wait until it is closed
	doomed chan struct{} // if not nil, the victim's Produce responses wait until it is closed, and are then lost
	loss   loss
	lines  []string
	codes  map[string]bool // the errors of Produce responses
}

// loss selects a response to lose.
type loss struct {
	key kmsg.Key
	nth int // counts from 1; 0 loses nothing
}

func newTap() *tap {
	return &tap{requested: make(chan struct{}, 1), disturbed: make(chan struct{}, 1), codes: map[string]bool{}}
}

func tappedKey(key kmsg.Key) bool {
	return slices.Contains([]kmsg.Key{kmsg.Produce, kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.EndTxn}, key)
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func drain(c chan struct{}) {
	select {
	case <-c:
	default:
	}
}

func (t *tap) observeRequest(request kmsg.Request) {
	if request.Key() == kmsg.Produce.Int16() {
		signal(t.requested)
	}
}

// hold delays the Produce responses until release is called.
func (t *tap) hold() (release func()) {
	held := make(chan struct{})
	t.mu.Lock()
	defer t.mu.Unlock()
	t.held = held
	return sync.OnceFunc(func() { close(held) })
}

// doom withholds the victim's Produce responses until it has been killed.
func (t *tap) doom(killed chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.doomed = killed
}

func (t *tap) lose(l loss) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.loss = l
}

// pass waits while a response is delayed, and reports whether the client receives it.
func (t *tap) pass(broker int32, request kmsg.Request, response kmsg.Response) bool {
	gate, lost := t.decide(broker, request, response)
	if gate != nil {
		<-gate
	}
	return !lost
}

func (t *tap) decide(broker int32, request kmsg.Request, response kmsg.Response) (gate chan struct{}, lost bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := kmsg.Key(request.Key())
	if key == t.loss.key && t.loss.nth > 0 {
		t.loss.nth--
		lost = t.loss.nth == 0
	}
	if key == kmsg.Produce {
		gate = t.held
	}
	if key == kmsg.Produce && broker == victim && isOpen(t.doomed) {
		signal(t.disturbed)
		gate = t.doomed
		lost = true
	}
	line := fmt.Sprintf("    broker %d, %s v%d:", broker, key.Name(), request.GetVersion())
	line += t.describe(request, response)
	if lost {
		line += " (lost)"
	}
	t.appendLine(line)
	return gate, lost
}

func isOpen(c chan struct{}) bool {
	select {
	case <-c:
		return false
	default:
		return c != nil
	}
}

func codeName(code int16) string {
	if code == 0 {
		return "NONE"
	}
	return kerr.TypedErrorForCode(code).Message
}

func (t *tap) describe(request kmsg.Request, response kmsg.Response) string {
	switch r := response.(type) {
	case *kmsg.ProduceResponse:
		return t.describeProduce(request.(*kmsg.ProduceRequest), r)
	case *kmsg.InitProducerIDResponse:
		return fmt.Sprintf(" %s, producer %d/%d", codeName(r.ErrorCode), r.ProducerID, r.ProducerEpoch)
	case *kmsg.EndTxnResponse:
		return fmt.Sprintf(" commit %t, %s", request.(*kmsg.EndTxnRequest).Commit, codeName(r.ErrorCode))
	case *kmsg.AddPartitionsToTxnResponse:
		var text string
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				text += fmt.Sprintf(" [%s/%d %s]", topic.Topic, p.Partition, codeName(p.ErrorCode))
			}
		}
		return text
	}
	return ""
}

// describeProduce lists each batch with its result, and notes the errors.
func (t *tap) describeProduce(request *kmsg.ProduceRequest, response *kmsg.ProduceResponse) string {
	name := func(topic string, id [16]byte, partition int32) string {
		if topic == "" {
			topic = fmt.Sprintf("%x", id[:3])
		}
		return fmt.Sprint(topic, "/", partition)
	}
	batches := map[string]string{}
	for _, topic := range request.Topics {
		for _, p := range topic.Partitions {
			var b kmsg.RecordBatch
			_ = b.ReadFrom(p.Records) // the broker rejects an invalid batch
			batches[name(topic.Topic, topic.TopicID, p.Partition)] = fmt.Sprintf("producer %d/%d sequence %d+%d",
				b.ProducerID, b.ProducerEpoch, b.FirstSequence, b.NumRecords)
		}
	}
	var text string
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			result := fmt.Sprint("offset ", p.BaseOffset)
			if p.ErrorCode != 0 {
				result = codeName(p.ErrorCode)
				t.codes[result] = true
				signal(t.disturbed)
			}
			partition := name(topic.Topic, topic.TopicID, p.Partition)
			text += fmt.Sprintf(" [%s %s: %s]", partition, batches[partition], result)
		}
	}
	return text
}

// note adds a line to the trace.
func (t *tap) note(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.appendLine("  " + fmt.Sprintf(format, args...))
}

// appendLine omits a line that one of the last few lines equals, because clients retry many times.
func (t *tap) appendLine(line string) {
	const window = 3
	retried := strings.HasPrefix(line, "    ") && slices.Contains(t.lines[max(0, len(t.lines)-window):], line)
	if !retried && len(t.lines) < traceLinesMax {
		t.lines = append(t.lines, line)
	}
}

func (t *tap) trace() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(t.lines, "\n")
}
