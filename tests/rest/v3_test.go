package rest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestV3(t *testing.T) {
	t.Parallel()
	n := startNode(t, authorizer, "super.users=User:ANONYMOUS")
	c := startProxy(t, n.Kafka)
	tourV3(c)

	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	fetched := kafkaClient(t, n.Kafka, kgo.ConsumeTopics("orders")).PollFetches(ctx)
	must(t, fetched.Err())
	r := fetched.Records()[0]
	if got, want := fmt.Sprintf("%s %s %s %d", r.Key, r.Value, r.Headers, r.Timestamp.UnixMilli()), `k"ü {"n":9007199254740993} [{h foo}] 1700000000123`; got != want {
		t.Errorf("the record is %s, want %s", got, want)
	}

	c.run("a stream reports each record before the next arrives", func(t *testing.T, c client) {
		c.createTopic("stream", 1)
		uri := c.cluster() + "/topics/stream/records"
		body, more := io.Pipe()
		defer more.Close()
		resp, err := c.open("POST "+uri, io.MultiReader(strings.NewReader(`{} {"ke`), body))
		must(t, err)
		defer resp.Body.Close()
		lines := bufio.NewReader(resp.Body)
		for offset := range 3 {
			if line, err := lines.ReadString('\n'); !strings.Contains(line, fmt.Sprintf(`"offset":%d,`, offset)) {
				t.Fatalf("report %d is %q: %v", offset, line, err)
			}
			_, err := io.WriteString(more, `y":null} {"ke`)
			must(t, err)
		}
		must(t, more.Close())
		if last, err := io.ReadAll(lines); !strings.Contains(string(last), "ends within") {
			t.Errorf("the stream ends with %q: %v", last, err)
		}
		c.expect("POST "+uri, strings.Repeat("{}\n", 5000), 200, `"offset":4,`, `"offset":5003,`)
	})
}

// tourV3 calls every operation of the v3 API. It leaves the topic orders on broker 1.
func tourV3(c client) {
	cluster := c.cluster()
	v3 := c
	v3.url += cluster
	v3.expect("GET ", "", 200, `"kind":"KafkaCluster"`)
	c.expect("GET /v3/clusters/other/topics", "", 404)
	c.expect("GET /kafka"+cluster+"/brokers", "", 200, `"broker_id":1`, "KafkaBrokerList")
	v3.expect("GET /brokers/1", "", 200, `"host":"127.0.0.1"`)
	v3.expect("GET /brokers/99", "", 404)
	tourTopics(v3)
	tourConfigs(v3)
	tourACLs(v3)

	v3.expect("POST /topics/orders/records", `{"partition_id":0,"timestamp":"2023-11-14T23:13:20.123+01:00","headers":[{"name":"h","value":"Zm9v"}],`+
		`"key":{"type":"STRING","data":"k\"ü"},"value":{"type":"JSON","data":{"n": 9007199254740993}}} {"partition_id":9} {"valeu":1}`,
		200, `"error_code":200`, `"timestamp":"2023-11-14T22:13:20.123Z"`, `"size":22`, "40402", `"error_code":400`)
	v3.expect("POST /topics/orders/records", "", 422, "42206")
	v3.expect("POST /topics/orders/records:batch", `{"entries":[{"id":"a","partition_id":0,"value":{"type":"BINARY","data":"MQ=="}},{"id":"b","value":{"type":"BINARY","data":"!"}}]}`,
		207, `"failures"`, `"id":"b"`, `"successes"`, `"offset":1`)
	v3.expect("POST /topics/orders/records:batch", `{"entries":[{"id":"a"},{"id":"a"}]}`, 422, "42208")
	v3.expect("GET /topics/orders/partitions/0/offset", "", 200, `"earliest_offset":0,`, `"latest_offset":2,`)

	instance := c.in("binary").subscribe("shop", "orders", false)
	c.expect("POST "+instance+"/offsets", `{"offsets":[{"topic":"orders","partition":0,"offset":0}]}`, 200)
	const group = "GET /consumer-groups/shop"
	v3.expect("GET /consumer-groups", "", 200, `"consumer_group_id":"shop"`)
	v3.expect("GET /consumer-groups/missing", "", 404)
	v3.expect(group, "", 200, `"partition_assignor":"range"`, `"state":"STABLE"`)
	member := group + "/consumers/" + field(v3.expect(group+"/consumers", "", 200), "consumer_id")
	v3.expect(member, "", 200, `"client_id":"moldau-rest"`)
	v3.expect(member+"/assignments", "", 200, `"partition_id":0`, `"partition_id":1`)
	v3.expect(member+"/assignments/orders/partitions/0", "", 200, `"partition_id":0`)
	v3.expect(group+"/lags", "", 200, `"lag":1,`)
	v3.expect(group+"/lags/orders/partitions/0", "", 200, `"log_end_offset":2,`)
	v3.expect(group+"/lag-summary", "", 200, `"total_lag":1`)
}

func tourTopics(v3 client) {
	const orders = `{"topic_name":"orders","replicas_assignments":[{"partition_id":0,"broker_ids":[1]}],"configs":[{"name":"retention.ms","value":-1}]}`
	v3.expect("POST /topics", `{"topic_name":"orders","validate_only":true}`, 200)
	v3.expect("GET /topics/orders", "", 404, "40403")
	v3.expect("POST /topics", orders, 201, `"partitions_count":1,`, `"replication_factor":1,`)
	v3.expect("POST /topics", orders, 400, "40002")
	v3.expect("POST /topics", `{"topic_name":"spare","replicas_assignments":{"0":[1],"1":[1]}}`, 201, `"partitions_count":2,`)
	v3.eventually("DELETE /topics/spare", "", 204)
	v3.eventually("PATCH /topics/orders", `{"partitions_count":2}`, 200, `"partitions_count":2,`)
	v3.eventually("GET /topics/orders?include_authorized_operations=true", "", 200, `"WRITE"`, `"partitions_count":2,`)
	v3.expect("GET /topics", "", 200, `"topic_name":"orders"`)
	v3.eventually("GET /topics/orders/partitions", "", 200, `"partition_id":1`)
	v3.expect("GET /topics/orders/partitions/0", "", 200, "/partitions/0/replicas/1")
	v3.expect("GET /topics/orders/partitions/9", "", 404)
	v3.expect("GET /topics/orders/partitions/0/replicas", "", 200, `"is_in_sync":true`)
	v3.expect("GET /topics/orders/partitions/0/replicas/1", "", 200, `"is_leader":true`)
	v3.expect("GET /brokers/1/partition-replicas", "", 200, `"topic_name":"orders"`)
	v3.expect("GET /topics/-/partitions/-/reassignment", "", 200, `"data":[]`)
	v3.expect("GET /topics/orders/partitions/0/reassignment", "", 404)
}

func tourConfigs(v3 client) {
	for _, configs := range []string{"/topics/orders/configs", "/brokers/1/configs", "/broker-configs"} {
		one := configs + "/compression.type"
		v3.expect("PUT "+one, `{"value":"wrong"}`, 400, "40002")
		v3.expect("PUT "+one, `{"value":"gzip"}`, 204)
		v3.expect("POST "+configs+":alter", `{"data":[{"name":"compression.type","value":"lz4"}],"validate_only":true}`, 204)
		v3.eventually("GET "+one, "", 200, `"source":"DYNAMIC_`, `"value":"gzip"`)
		v3.expect("POST "+configs+":alter", `{"data":[{"name":"compression.type","value":"zstd"}]}`, 204)
		v3.eventually("GET "+configs, "", 200, `"value":"zstd"`)
		v3.expect("DELETE "+one, "", 204)
		v3.expect("GET "+configs+"/missing", "", 404)
	}
	v3.eventually("GET /topics/orders/configs/compression.type", "", 200, `"is_default":true`)
	v3.expect("PUT /topics/orders/configs/missing", `{"value":"1"}`, 404)
	const change = `"configs":[{"name":"segment.ms","value":"7654321"}]}`
	v3.expect("POST /topics/-/configs:alter", `{"data":[{"topic_name":"orders",`+change+`]}`, 204)
	v3.expect("POST /topics/-/configs:alter", `{"data":[{"topic_name":"missing",`+change+`]}`, 207, "40403")
	v3.eventually("GET /topics/-/configs", "", 200, `"value":"7654321"`)
	v3.expect("GET /brokers/-/configs", "", 200, `"broker_id":1`)
	v3.expect("GET /topics/new/default-configs", "", 200, `"name":"cleanup.policy"`)
}

func tourACLs(v3 client) {
	const all = "/acls?resource_type=ANY&pattern_type=ANY&operation=ANY&permission=ANY"
	v3.expect("POST /acls", grant("ann", "READ", "TOPIC", "orders"), 201)
	v3.expect("POST /acls", grant("ann", "FLY", "TOPIC", "orders"), 400)
	v3.expect("POST /acls:batch", `{"data":[`+grant("bob", "READ", "TOPIC", "*")+`]}`, 201)
	v3.eventually("GET /acls?pattern_type=MATCH&resource_name=orders", "", 200, "User:bob", "User:ann")
	v3.expect("DELETE /acls", "", 400)
	v3.expect("DELETE "+all+"&principle=User:ann", "", 400, "principle")
	v3.expect("DELETE "+all+"&principal=User:ann", "", 200, `"principal":"User:ann"`)
	v3.eventually("GET /acls?principal=User:ann", "", 200, `"data":[]`)
	v3.expect("GET /acls", "", 200, "User:bob")
}
