// Prints values that depend on the clock, randomness, map order and goroutine scheduling.
package main

import (
	"bufio"
	"fmt"
	"math/rand"
	"os"
	"time"
)

func main() {
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		for worker := range map[int]bool{1: true, 2: true, 3: true} {
			go func(worker int) {
				time.Sleep(time.Duration(rand.Intn(3)) * time.Second)
				garbage := make([]byte, 1<<18+worker)
				fmt.Println(worker, len(garbage), rand.Int(), time.Now().UnixNano())
			}(worker)
		}
	}
}
