import unittest

import quota


class QuotaTest(unittest.TestCase):
    def test_grant(self) -> None:
        quota.grant("ann", 10)
        self.assertEqual(quota.balance("ann"), 10)

    def test_spend(self) -> None:
        quota.grant("bob", 10)
        quota.spend("bob", "order-1", 3)
        self.assertEqual(quota.balance("bob"), 7)
