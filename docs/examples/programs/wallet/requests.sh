#!/bin/sh
curl -sS -X PUT localhost:8000/wallets/1
curl -sS -X POST localhost:8000/wallets/1/pay
