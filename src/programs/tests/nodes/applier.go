// A set that logs each value, applies it in the background, and commits its state periodically.
// Unless -lock is given, it counts an entry as applied before it takes the lock of the state. With
// -client, the program passes each call to that server.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

type state struct {
	Applied int64
	Values  []json.RawMessage
}

// An entry without a value is a read, which waits behind the earlier entries.
type entry struct {
	value json.RawMessage
	read  chan []json.RawMessage
}

var (
	locks   = flag.Bool("lock", false, "count an entry under the lock of the state")
	server  = flag.String("client", "", "be a client of this server")
	mutex   sync.Mutex
	applied atomic.Int64
	values  = []json.RawMessage{}
	entries = make(chan entry, 1000)
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

//go:noinline
func apply(value json.RawMessage) {
	if !*locks {
		applied.Add(1)
	}
	mutex.Lock()
	if *locks {
		applied.Add(1)
	}
	values = append(values, value)
	mutex.Unlock()
}

func applyAll() {
	for next := range entries {
		if next.value == nil {
			next.read <- values
		} else {
			apply(next.value)
		}
	}
}

func commitAll() {
	for range time.Tick(100 * time.Millisecond) {
		mutex.Lock()
		saved := state{applied.Load(), values}
		mutex.Unlock()
		bytes, err := json.Marshal(saved)
		check(err)
		check(os.WriteFile("state.new", bytes, 0o600))
		check(os.Rename("state.new", "state"))
	}
}

func restore() {
	saved := state{Values: values}
	if bytes, err := os.ReadFile("state"); err == nil {
		check(json.Unmarshal(bytes, &saved))
	}
	applied.Store(saved.Applied)
	values = saved.Values
	logged, _ := os.ReadFile("log")
	for _, value := range strings.Fields(string(logged))[saved.Applied:] {
		apply(json.RawMessage(value))
	}
}

func serve() {
	restore()
	go applyAll()
	go commitAll()
	file, err := os.OpenFile("log", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	check(err)
	listener, err := net.Listen("tcp", ":8000")
	check(err)
	for {
		connection, err := listener.Accept()
		check(err)
		var call struct {
			F     string
			Value json.RawMessage
		}
		if json.NewDecoder(connection).Decode(&call) == nil {
			answer := map[string]any{"type": "ok"}
			if call.F == "add" {
				_, err = fmt.Fprintf(file, "%s\n", call.Value)
				check(err)
				entries <- entry{value: call.Value}
			} else {
				read := make(chan []json.RawMessage)
				entries <- entry{read: read}
				answer["value"] = <-read
			}
			_ = json.NewEncoder(connection).Encode(answer)
		}
		connection.Close()
	}
}

func ask(call string) string {
	connection, err := net.Dial("tcp", *server+":8000")
	if err != nil {
		return `{"type": "fail"}`
	}
	defer connection.Close()
	fmt.Fprintln(connection, call)
	answer, err := bufio.NewReader(connection).ReadString('\n')
	if err != nil {
		return `{"type": "info"}`
	}
	return strings.TrimSpace(answer)
}

func main() {
	flag.Parse()
	if *server == "" {
		serve()
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		fmt.Println(ask(input.Text()))
	}
}
