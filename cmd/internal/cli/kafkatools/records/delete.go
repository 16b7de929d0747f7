// Package records implements kafka-delete-records and kafka-get-offsets.
package records

import (
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// DeleteTool returns kafka-delete-records.
func DeleteTool() tool.Tool {
	return tool.Tool{Name: "kafka-delete-records", Class: "org.apache.kafka.tools.DeleteRecordsCommand", Summary: "Delete the records of partitions up to given offsets.", Run: runDelete}
}

func runDelete(c *tool.Call) error {
	err := c.Parse(options.Parser{Options: []options.Option{
		tool.BootstrapServer(), tool.CommandConfig(),
		options.String("offset-json-file", "FILE", `new start offsets, or -1 for the high watermark: {"partitions": [{"topic": "t", "partition": 0, "offset": 10}]}`),
	}})
	if err != nil {
		return err
	}
	if err := c.Require("bootstrap-server", "offset-json-file"); err != nil {
		return err
	}
	file, err := tool.ReadJSON(c.String("offset-json-file"))
	if err != nil {
		return err
	}
	file.CheckVersion()
	offsets := map[adminclient.Partition]int64{}
	var partitions []adminclient.Partition
	for _, item := range file.Field("partitions").List() {
		partitions = append(partitions, item.Partition())
		offsets[item.Partition()] = item.Field("offset").Long()
	}
	if err := file.Err(); err != nil {
		return err
	}
	if twice := java.Duplicates(partitions); twice != nil {
		return tool.Failf("Offset json file contains duplicate topic partitions: %s", java.Join(java.Partitions(twice), ","))
	}
	client, err := c.Admin()
	if err != nil {
		return err
	}
	c.Println("Executing records delete operation")
	results := client.DeleteRecords(offsets)
	c.Println("Records delete operation completed:")
	for _, p := range adminclient.Sorted(offsets) { // as in Kafka, a failed partition does not change the exit status
		if r := results[p]; r.Err != nil {
			c.Printf("partition: %s\terror: %s\n", p, java.Describe(r.Err))
		} else {
			c.Printf("partition: %s\tlow_watermark: %d\n", p, r.Value)
		}
	}
	return nil
}
