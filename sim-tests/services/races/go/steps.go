// A client that runs one round of a race in each step. It is built with one other file of this
// folder, which has the function round. Its argument says whether the race is fixed.
package main

import (
	"bufio"
	"fmt"
	"os"
	"sync"
)

func main() {
	input := bufio.NewScanner(os.Stdin)
	// A client that fails before its first answer counts as a mistake in the test.
	for isFirst := true; input.Scan(); isFirst = false {
		if !isFirst {
			round(os.Args[1] == "true")
		}
		fmt.Println(`{"type": "ok"}`)
	}
}

// twice runs work on two goroutines, with the numbers 1 and 2, and waits for both.
func twice(work func(number int)) {
	var group sync.WaitGroup
	group.Add(2)
	for number := 1; number <= 2; number++ {
		go func(number int) {
			work(number)
			group.Done()
		}(number)
	}
	group.Wait()
}
