package sdk_test

import (
	"context"
	"fmt"
	"log"

	"github.com/moldau/moldau/connect/sdk"
)

// printer is a sink task that prints each record.
type printer struct{ prefix string }

func (p printer) Put(_ context.Context, records []sdk.Record) error {
	for _, r := range records {
		fmt.Println(p.prefix, r.Topic, r.Value.Value)
	}
	return nil
}

// Flush confirms all records, because Put buffers none.
func (printer) Flush(context.Context) (map[sdk.TopicPartition]int64, error) { return nil, nil }

func (printer) Close() error { return nil }

// A sink connector declares its properties, and a function that opens a task. This example calls it as
// the worker does. Package sdktest also adds crashes and restarts.
func Example() {
	connector := &sdk.Connector{
		Name:   "print-sink",
		Kind:   sdk.Sink,
		Config: []sdk.Key{{Name: "prefix", Default: ">", Doc: "The text before each record."}},
		OpenSink: func(_ context.Context, task *sdk.Task) (sdk.SinkTask, error) {
			return printer{task.Config.Text("prefix")}, nil
		},
	}

	config, problems := sdk.NewConfig(connector.Config, map[string]string{"prefix": "received"})
	if len(problems) > 0 {
		log.Fatal(problems)
	}
	ctx := context.Background()
	task, err := connector.OpenSink(ctx, &sdk.Task{Config: config})
	if err != nil {
		log.Fatal(err)
	}
	defer task.Close()
	if err := task.Put(ctx, []sdk.Record{{Topic: "orders", Value: sdk.Data{Value: "tea"}}}); err != nil {
		log.Fatal(err)
	}
	// Output: received orders tea
}
