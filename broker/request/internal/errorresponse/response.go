package errorresponse

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/coordinator/txn"
	"github.com/moldau/moldau/broker/kafka"
)

// New returns an error response to a request. It sets the code and message in every error field
// of the response.
func New(req kmsg.Request, code kafka.ErrorCode, message string) kmsg.Response {
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	mirror(req, resp)
	setError(reflect.ValueOf(resp).Elem(), int16(code), message)
	return resp
}

// mirror adds an entry to the response for each entry of the request.
func mirror(req kmsg.Request, resp kmsg.Response) {
	switch r := req.(type) {
	case *kmsg.CreateTopicsRequest:
		out := resp.(*kmsg.CreateTopicsResponse)
		for _, t := range r.Topics {
			e := kmsg.NewCreateTopicsResponseTopic()
			e.Topic = t.Topic
			out.Topics = append(out.Topics, e)
		}
	case *kmsg.DeleteTopicsRequest:
		out := resp.(*kmsg.DeleteTopicsResponse)
		for _, name := range r.TopicNames {
			e := kmsg.NewDeleteTopicsResponseTopic()
			e.Topic = new(name)
			out.Topics = append(out.Topics, e)
		}
		for _, t := range r.Topics {
			e := kmsg.NewDeleteTopicsResponseTopic()
			e.Topic, e.TopicID = t.Topic, t.TopicID
			out.Topics = append(out.Topics, e)
		}
	case *kmsg.CreatePartitionsRequest:
		out := resp.(*kmsg.CreatePartitionsResponse)
		for _, t := range r.Topics {
			e := kmsg.NewCreatePartitionsResponseTopic()
			e.Topic = t.Topic
			out.Topics = append(out.Topics, e)
		}
	case *kmsg.DescribeGroupsRequest:
		template := group.Refuse(req, kafka.ErrNone).(*kmsg.DescribeGroupsResponse)
		resp.(*kmsg.DescribeGroupsResponse).Groups = template.Groups
	case *kmsg.ConsumerGroupHeartbeatRequest:
	case *kmsg.ConsumerGroupDescribeRequest:
		template := group.Refuse(req, kafka.ErrNone).(*kmsg.ConsumerGroupDescribeResponse)
		resp.(*kmsg.ConsumerGroupDescribeResponse).Groups = template.Groups
	case *kmsg.OffsetFetchRequest:
		out := resp.(*kmsg.OffsetFetchResponse)
		for _, g := range r.Groups { // without their topics
			e := kmsg.NewOffsetFetchResponseGroup()
			e.Group = g.Group
			out.Groups = append(out.Groups, e)
		}
	case *kmsg.DescribeUserSCRAMCredentialsRequest: // without their names
		out := resp.(*kmsg.DescribeUserSCRAMCredentialsResponse)
		out.Results = make([]kmsg.DescribeUserSCRAMCredentialsResponseResult, len(r.Users))
	case *kmsg.TxnOffsetCommitRequest:
		template := group.Refuse(req, kafka.ErrNone).(*kmsg.TxnOffsetCommitResponse)
		resp.(*kmsg.TxnOffsetCommitResponse).Topics = template.Topics
	case *kmsg.DescribeProducersRequest:
		out := resp.(*kmsg.DescribeProducersResponse)
		for _, t := range r.Topics {
			e := kmsg.NewDescribeProducersResponseTopic()
			e.Topic = t.Topic
			for _, index := range t.Partitions {
				p := kmsg.NewDescribeProducersResponseTopicPartition()
				p.Partition = index
				e.Partitions = append(e.Partitions, p)
			}
			out.Topics = append(out.Topics, e)
		}
	case *kmsg.DescribeTransactionsRequest:
		template := txn.Refuse(req, kafka.ErrNone).(*kmsg.DescribeTransactionsResponse)
		resp.(*kmsg.DescribeTransactionsResponse).TransactionStates = template.TransactionStates
	case *kmsg.ElectLeadersRequest:
		out := resp.(*kmsg.ElectLeadersResponse)
		for _, t := range r.Topics {
			e := kmsg.NewElectLeadersResponseTopic()
			e.Topic = t.Topic
			for _, index := range t.Partitions {
				p := kmsg.NewElectLeadersResponseTopicPartition()
				p.Partition = index
				e.Partitions = append(e.Partitions, p)
			}
			out.Topics = append(out.Topics, e)
		}
	case *kmsg.AlterConfigsRequest:
		out := resp.(*kmsg.AlterConfigsResponse)
		for _, res := range r.Resources {
			e := kmsg.NewAlterConfigsResponseResource()
			e.ResourceType, e.ResourceName = res.ResourceType, res.ResourceName
			out.Resources = append(out.Resources, e)
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		out := resp.(*kmsg.IncrementalAlterConfigsResponse)
		for _, res := range r.Resources {
			e := kmsg.NewIncrementalAlterConfigsResponseResource()
			e.ResourceType, e.ResourceName = res.ResourceType, res.ResourceName
			out.Resources = append(out.Resources, e)
		}
	case *kmsg.CreateACLsRequest:
		out := resp.(*kmsg.CreateACLsResponse)
		out.Results = make([]kmsg.CreateACLsResponseResult, len(r.Creations))
	case *kmsg.DeleteACLsRequest:
		out := resp.(*kmsg.DeleteACLsResponse)
		out.Results = make([]kmsg.DeleteACLsResponseResult, len(r.Filters))
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		out := resp.(*kmsg.AlterUserSCRAMCredentialsResponse)
		for _, d := range r.Deletions {
			out.Results = append(out.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: d.Name})
		}
		for _, u := range r.Upsertions {
			out.Results = append(out.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: u.Name})
		}
	case *kmsg.AlterReplicaLogDirsRequest:
		for i := range r.Dirs {
			mirrorByName(reflect.ValueOf(resp).Elem(), reflect.ValueOf(r.Dirs[i]))
		}
	case *kmsg.ListPartitionReassignmentsRequest, *kmsg.DescribeQuorumRequest, *kmsg.DescribeLogDirsRequest, *kmsg.UpdateFeaturesRequest:
	default:
		mirrorByName(reflect.ValueOf(resp).Elem(), reflect.ValueOf(req).Elem())
	}
}

// mirrorByName fills each list of a response from the request's list with the same name, and copies
// the fields that the elements share. A list of plain names or numbers becomes a list of structs
// with that value in the first field.
func mirrorByName(to, from reflect.Value) {
	for i := range from.NumField() {
		f := from.Field(i)
		name := from.Type().Field(i).Name
		t := to.FieldByName(name)
		if name == "Version" || name == "UnknownTags" || !t.IsValid() {
			continue
		}
		switch {
		case t.Type() == f.Type() && t.Kind() != reflect.Slice:
			t.Set(f)
		case t.Kind() == reflect.Slice && f.Kind() == reflect.Slice && t.Type().Elem().Kind() == reflect.Struct:
			for j := range f.Len() {
				e := reflect.New(t.Type().Elem())
				if d, ok := e.Interface().(interface{ Default() }); ok {
					d.Default()
				}
				if f.Index(j).Kind() == reflect.Struct {
					mirrorByName(e.Elem(), f.Index(j))
				} else if first := e.Elem().Field(0); first.Type() == f.Index(j).Type() {
					first.Set(f.Index(j))
				}
				t.Set(reflect.Append(t, e.Elem()))
			}
		}
	}
}

// setError sets every ErrorCode and ErrorMessage field in v.
func setError(v reflect.Value, code int16, message string) {
	switch v.Kind() {
	case reflect.Slice:
		for i := range v.Len() {
			setError(v.Index(i), code, message)
		}
	case reflect.Struct:
		if f := v.FieldByName("ErrorCode"); f.IsValid() && f.Kind() == reflect.Int16 {
			f.SetInt(int64(code))
		}
		if f := v.FieldByName("ErrorMessage"); f.IsValid() && f.Type() == reflect.TypeFor[*string]() {
			f.Set(reflect.ValueOf(&message))
		}
		for i := range v.NumField() {
			if f := v.Field(i); f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Struct {
				setError(f, code, message)
			}
		}
	}
}
