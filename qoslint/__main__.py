"""Entry point of the `qoslint` script and of `python -m qoslint`."""


def run() -> None:
    """Run the command line. Ctrl-C exits with status 130, even during imports."""
    try:
        from qoslint.cli.main import main

        main()
    except KeyboardInterrupt:
        raise SystemExit(130) from None


if __name__ == "__main__":
    run()
