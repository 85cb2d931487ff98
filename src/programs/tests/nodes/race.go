// A node for the workload unique-ids, with a goroutine for each request. Its counter has no lock,
// unless -lock is given. With -log, there is a system call between its read and its write.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"sync"
)

var (
	locks = flag.Bool("lock", false, "guard the counter with a mutex")
	logs  = flag.Bool("log", false, "log each number before it is counted")
	mutex sync.Mutex
	next  int
)

type message struct {
	Src  string         `json:"src"`
	Dest string         `json:"dest"`
	Body map[string]any `json:"body"`
}

func count() int {
	if *locks {
		mutex.Lock()
		defer mutex.Unlock()
	}
	mine := next
	if *logs {
		log.Println("handing out", mine)
	}
	next = mine + 1
	return mine
}

func handle(line string) {
	var request message
	if err := json.Unmarshal([]byte(line), &request); err != nil {
		log.Fatal(err)
	}
	kind := request.Body["type"]
	body := map[string]any{"type": fmt.Sprint(kind, "_ok"), "in_reply_to": request.Body["msg_id"]}
	if kind == "generate" {
		body["id"] = fmt.Sprint(request.Dest, "-", count())
	}
	response := message{Src: request.Dest, Dest: request.Src, Body: body}
	if err := json.NewEncoder(os.Stdout).Encode(response); err != nil {
		log.Fatal(err)
	}
}

func main() {
	flag.Parse()
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		go handle(input.Text())
	}
}
