package workload

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

const (
	unsetOne = 4 // one in this many changes deletes the setting
)

// alterable lists topic settings that accept any number above a minimum, so every written value can
// be unique.
var alterable = [...]struct {
	name  string
	least uint64
}{
	{"max.message.bytes", 600_000},
	{"segment.ms", 5_000},
	{"index.interval.bytes", 1_000},
	{"file.delete.delay.ms", 1_000},
	{"segment.jitter.ms", 1},
	{"segment.bytes", 1 << 20},
	{"retention.ms", 20_000}, // low enough for records to be deleted
	{"retention.bytes", 100_000},
}

// CodecSettings lists the values of compression.type. With most of them, brokers recompress
// incoming batches.
var codecSettings = [...]string{"producer", "zstd", "lz4", "snappy", "gzip", "uncompressed"}

// Setting is an actor that only writes and reads one setting of one topic.
type Setting struct {
	Topic   *actor.Topic
	Every   time.Duration
	Timeout time.Duration
}

// Run implements Actor.
func (a Setting) Run(env *actor.Env) {
	client := actor.NewClient(env, a.Timeout)
	defer client.Close()
	for !env.Stopping() {
		if env.Rand.IntN(2) == 0 {
			alterSetting(client, a.Topic, alterable[0].name, drawSetting(client, 0))
		} else {
			describeSetting(client, actor.AnyNode, a.Topic, alterable[0].name, false)
		}
		client.Pause(env.About(a.Every))
	}
}

// drawSetting draws a unique value, or nil to delete the setting.
func drawSetting(c *actor.Client, which int) *string {
	if c.Env.Rand.IntN(unsetOne) == 0 {
		return nil
	}
	value := strconv.FormatUint(alterable[which].least+c.Env.Recorder.NewValue(), 10)
	return &value
}

// alter changes one setting of one topic.
func (d *admin) alter() {
	topic := d.topic()
	which := d.env.Rand.IntN(len(alterable) + 1)
	if which < len(alterable) {
		alterSetting(d.fetcher.Client, topic, alterable[which].name, drawSetting(d.fetcher.Client, which))
		return
	}
	if least := topic.Spec.MinInsync; least > 0 && d.env.Rand.IntN(2) == 0 {
		value := strconv.Itoa(1 + d.env.Rand.IntN(least))
		alterSetting(d.fetcher.Client, topic, "min.insync.replicas", &value)
		return
	}
	value := codecSettings[d.env.Rand.IntN(len(codecSettings))]
	alterSetting(d.fetcher.Client, topic, actor.CodecSetting, &value)
}

// replace replaces all settings of one topic with a non-incremental request, which deletes the
// settings that it does not list.
func (d *admin) replace() {
	topic := d.topic()
	values := map[string]*string{actor.CodecSetting: nil}
	for i := range alterable {
		values[alterable[i].name] = nil
	}
	for _, setting := range settings(&topic.Spec) {
		values[setting[0]] = &setting[1]
	}
	delete(values, actor.DurabilitySetting) // this setting is retained and must not be listed
	for i := range alterable {
		if d.env.Rand.IntN(3) == 0 {
			values[alterable[i].name] = drawSetting(d.fetcher.Client, i)
		}
	}
	replaceSettings(d.fetcher.Client, topic, values)
}

// readBack reads one setting of one topic.
func (d *admin) readBack() {
	describeSetting(d.fetcher.Client, actor.AnyNode, d.topic(), alterable[d.env.Rand.IntN(len(alterable))].name, false)
}

// alterSetting sends one request to change a topic's setting. Nil deletes the setting.
func alterSetting(c *actor.Client, topic *actor.Topic, name string, value *string) {
	l := c.Link(actor.AnyNode)
	if l == nil {
		return
	}
	one := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: value, Op: kmsg.IncrementalAlterConfigOpSet}
	if value == nil {
		one.Op = kmsg.IncrementalAlterConfigOpDelete
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic.Spec.Name, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{one}},
	}}
	c.SetVersion(req, actor.AnyVersion)
	op := actor.AlterOp(c, l, topic, name, value)
	call := c.Record(l, req, op)
	if call.Err != nil {
		return
	}
	resp := call.Resp.(*kmsg.IncrementalAlterConfigsResponse)
	if len(resp.Resources) != 1 || resp.Resources[0].ResourceName != topic.Spec.Name {
		c.Mismatch(op, call)
		return
	}
	c.Env.Recorder.Answered(op, resp.Resources[0].ErrorCode, call.At)
}

// replaceSettings replaces all settings of a topic and records one operation per entry in values. A
// nil value stands for a setting that may exist and is deleted.
func replaceSettings(c *actor.Client, topic *actor.Topic, values map[string]*string) {
	l := c.Link(actor.AnyNode)
	if l == nil {
		return
	}
	resource := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic.Spec.Name}
	travel := c.Env.Recorder.NewRequest()
	var ops []*history.Op
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if values[name] != nil {
			resource.Configs = append(resource.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: name, Value: values[name]})
		}
		op := actor.AlterOp(c, l, topic, name, values[name])
		op.Request = travel
		ops = append(ops, op)
	}
	req := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{resource}}
	c.SetVersion(req, actor.AnyVersion)
	call := c.Record(l, req, ops...)
	if call.Err != nil {
		return
	}
	resp := call.Resp.(*kmsg.AlterConfigsResponse)
	for _, op := range ops {
		if len(resp.Resources) != 1 || resp.Resources[0].ResourceName != topic.Spec.Name {
			c.Mismatch(op, call)
			continue
		}
		c.Env.Recorder.Answered(op, resp.Resources[0].ErrorCode, call.At)
	}
}

// describeSetting reads a topic's setting from a node once. final is true if the setting no longer
// changes.
func describeSetting(c *actor.Client, node int32, topic *actor.Topic, name string, final bool) {
	l := c.Link(node)
	if l == nil {
		return
	}
	req := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic.Spec.Name, ConfigNames: []string{name}},
	}}
	c.SetVersion(req, actor.AnyVersion)
	op := actor.SettingOp(c, l, topic, name, history.KindDescribeConfig)
	op.Config.Final = final
	call := c.Record(l, req, op)
	if call.Err != nil {
		return
	}
	resp := call.Resp.(*kmsg.DescribeConfigsResponse)
	if len(resp.Resources) != 1 || resp.Resources[0].ResourceName != topic.Spec.Name ||
		resp.Resources[0].ErrorCode == 0 && (len(resp.Resources[0].Configs) != 1 || resp.Resources[0].Configs[0].Name != name) {
		c.Mismatch(op, call)
		return
	}
	response := &resp.Resources[0]
	if response.ErrorCode == 0 {
		got := &response.Configs[0]
		op.Config.Unset = got.Source != kmsg.ConfigSourceDynamicTopicConfig
		if !op.Config.Unset && got.Value != nil {
			op.Config.Value = *got.Value
		}
	}
	c.Env.Recorder.Answered(op, response.ErrorCode, call.At)
}
