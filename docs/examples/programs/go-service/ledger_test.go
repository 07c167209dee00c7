package main

import (
	"fmt"
	"net/http"
	"os"
	"testing"
	"time"
)

var client = http.Client{Timeout: time.Second}

func deposit(id int) (balance int, err error) {
	response, err := client.Post(fmt.Sprintf("%s/?id=%d", os.Getenv("LEDGER_URL"), id), "", nil)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	_, err = fmt.Fscan(response.Body, &balance)
	return balance, err
}

func TestDepositsCountOnce(t *testing.T) {
	if os.Getenv("LEDGER_URL") == "" {
		t.Skip("LEDGER_URL is not set")
	}
	for id := 1; id <= 30; id++ {
		balance, err := deposit(id)
		for err != nil { // Faults cause errors. The scenario limits the time for retries.
			t.Log(err)
			time.Sleep(200 * time.Millisecond)
			balance, err = deposit(id)
		}
		if balance != id {
			t.Fatalf("the balance is %d after %d deposits", balance, id)
		}
		time.Sleep(200 * time.Millisecond)
	}
}
