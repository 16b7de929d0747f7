package matrix

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// commandsQueuedMax limits the commands that wait for one producer.
const commandsQueuedMax = 64

// goProducer is a named producer of a Go client.
type goProducer interface {
	// send starts to send the records. It calls done once for each.
	send(records []outgoing, done func(key string, err error))
	begin() error
	commit() error
	abort() error
	close()
}

// openCommand holds the arguments of an open command.
type openCommand struct {
	name            string
	brokers         []string
	topics          []string
	transactionalID string
}

// outgoing is a record of a send command.
type outgoing struct {
	topic     string
	partition int32
	key       string
}

// namedProducers holds the command queue of each producer of a Go driver.
type namedProducers map[string]chan []string

// dispatch queues a command. words starts with the name of the producer.
func (n namedProducers) dispatch(l library, words []string) {
	name := words[0]
	if n[name] == nil {
		n[name] = make(chan []string, commandsQueuedMax)
		go runProducer(l, name, n[name])
	}
	n[name] <- words[1:]
}

// runProducer runs the commands of a producer until it is closed.
func runProducer(l library, name string, commands <-chan []string) {
	report := func(what string, err error) {
		if err != nil {
			printError(name+" failed "+what, err)
			return
		}
		fmt.Println(name, "ok", what)
	}
	arguments := (<-commands)[1:]
	open := openCommand{name: name, brokers: strings.Split(arguments[0], ","), topics: strings.Split(arguments[1], ",")}
	if len(arguments) > 2 {
		open.transactionalID = arguments[2]
	}
	p, err := l.open(open)
	report("open", err)
	if err != nil {
		return
	}
	for words := range commands {
		switch verb := words[0]; verb {
		case "send":
			p.send(parseOutgoing(words[1:]), report)
		case "begin":
			report(verb, p.begin())
		case "commit":
			report(verb, p.commit())
		case "abort":
			report(verb, p.abort())
		case "close":
			p.close()
			return
		default:
			report(verb, errors.ErrUnsupported)
		}
	}
}

func parseOutgoing(words []string) []outgoing {
	var records []outgoing
	for _, word := range words {
		fields := strings.Split(word, ":")
		partition, _ := strconv.Atoi(fields[1]) // the test writes valid numbers
		records = append(records, outgoing{topic: fields[0], partition: int32(partition), key: fields[2]})
	}
	return records
}
