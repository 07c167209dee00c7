//! A multi-threaded counter service that keeps each counter in a file. It knows nothing of Shaketable.
//!
//! Usage: `counters DIRECTORY [--racy]`. A request is a line `KEY AMOUNT`, and its response the new value.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::fs;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Mutex;

static LOCK: Mutex<()> = Mutex::const_new(());
static TEMPORARY_FILES: AtomicU64 = AtomicU64::new(0);

async fn add(file: &Path, amount: u64) -> io::Result<u64> {
    let old = match fs::read_to_string(file).await {
        Err(error) if error.kind() == ErrorKind::NotFound => 0,
        text => text?.parse().map_err(io::Error::other)?,
    };
    if amount > 0 {
        let temporary = file.with_extension(TEMPORARY_FILES.fetch_add(1, Ordering::Relaxed).to_string());
        let mut new = fs::File::create(&temporary).await?;
        new.write_all((old + amount).to_string().as_bytes()).await?;
        new.flush().await?; // `sync_all` does not report the error of a buffered write.
        new.sync_all().await?;
        fs::rename(temporary, file).await?;
        fs::File::open(file.with_file_name(".")).await?.sync_all().await?;
    }
    Ok(old + amount)
}

async fn serve(mut socket: TcpStream, directory: PathBuf, racy: bool) -> io::Result<()> {
    let (input, mut output) = socket.split();
    let mut requests = BufReader::new(input).lines();
    while let Some(request) = requests.next_line().await? {
        let (key, amount) = request.split_once(' ').ok_or(ErrorKind::InvalidInput)?;
        let guard = if racy { None } else { Some(LOCK.lock().await) };
        let value = add(&directory.join(key), amount.parse().map_err(io::Error::other)?).await?;
        drop(guard);
        output.write_all(format!("{value}\n").as_bytes()).await?;
    }
    Ok(())
}

#[tokio::main(worker_threads = 4)]
async fn main() -> io::Result<()> {
    let directory = PathBuf::from(std::env::args().nth(1).ok_or(ErrorKind::InvalidInput)?);
    let racy = std::env::args().any(|arg| arg == "--racy");
    let listener = TcpListener::bind("0.0.0.0:7000").await?;
    println!("listening");
    loop {
        tokio::spawn(serve(listener.accept().await?.0, directory.clone(), racy));
    }
}
