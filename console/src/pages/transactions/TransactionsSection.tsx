// #/transactions and #/transactions/ID.
import { TransactionList } from "./TransactionList";
import { TransactionPage } from "./TransactionPage";

export function TransactionsSection({ segments: [id] }: { segments: string[] }) {
  return id === undefined ? <TransactionList /> : <TransactionPage key={id} id={id} />;
}
